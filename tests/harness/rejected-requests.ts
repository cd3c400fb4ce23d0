import { zeroUuid } from '@naru/kafka-protocol';

const groupId = 'g';
const hmac = Buffer.from('hmac');
const voter = { voterId: 4, voterDirectoryId: zeroUuid };
const state = { groupId, topics: [{ topicId: zeroUuid, partitions: [{ partition: 0 }] }] };
const topologyDescription = { subtopologies: [], globalStores: [] };

/** A request for each API that brokers advertise but reject, by the name of the API. */
export const rejectedRequests: Readonly<Record<string, object>> = {
  CreateDelegationToken: { renewers: [] },
  RenewDelegationToken: { hmac },
  ExpireDelegationToken: { hmac },
  DescribeDelegationToken: { owners: null },
  AddRaftVoter: { ...voter, timeoutMs: 1_000, listeners: [] },
  RemoveRaftVoter: voter,
  UnregisterController: { controllerId: 4 },
  StreamsGroupTopologyDescriptionUpdate: { groupId, memberId: 'm', topologyEpoch: 0, topologyDescription },
  InitializeShareGroupState: state,
  ReadShareGroupState: state,
  WriteShareGroupState: state,
  DeleteShareGroupState: state,
  ReadShareGroupStateSummary: state,
};
