/** The longest time for which a cut delays acknowledgements. */
export const holdMsMax = 250;
/** The longest time for which a broker keeps a call of the runner waiting. */
export const pollMs = 2_000;
export const callTimeoutMs = 2 * pollMs;
/** How often the runner tells the brokers which records it still needs. */
export const renewalMs = 1_000;
/** A broker leaves a round whose runner has been silent for this long. */
export const leaseMs = 15_000;
/** Deletions stop waiting after this time without progress, which is less than the usual timeout of DeleteRecords. */
export const stallMs = 20_000;
/** A round may take one interval, or this long if that is longer, before uploads stop early. */
export const roundMsMin = 60_000;
/** The wait after a round without a complete point doubles from here up to the interval. */
export const retryMsMin = 500;
/** Work on this many partitions takes about a millisecond. */
export const partitionsPerStep = 500;
export const probeTimeoutMs = 15_000;
