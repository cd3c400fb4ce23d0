export { SegmentMatch as OffsetCheck } from '../state/segment-match.ts';
