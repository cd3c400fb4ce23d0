/** The internal topic in which scheduled records wait for their time. */
export const schedulesTopic = '__naru_schedules';
export const scheduledBytesMax = 8 * 1024 * 1024;

export const schedulesTopicConfig = {
  // A repeating record and its occurrence are written in one batch.
  'max.message.bytes': String(3 * scheduledBytesMax),
  // Every delivered record leaves a tombstone, which a failover has to read.
  'delete.retention.ms': '3600000',
  'unclean.leader.election.enable': 'false',
};
