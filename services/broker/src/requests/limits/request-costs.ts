/** The memory in bytes that an ordinary request occupies until it completes, in addition to its message. */
export const smallCost = 4_096;
/** For the metadata of a large cluster, requests about many partitions, and changes that wait for the controller. */
export const largeCost = 65_536;
