/** Overwrites pooled buffers when they are released, so that every test fails on a use after release. */
import { poisonReleasedBytes } from '../packages/runtime/src/buffer-pool.ts';

poisonReleasedBytes();
