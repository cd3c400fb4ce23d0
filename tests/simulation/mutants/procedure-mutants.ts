import type { Mutant } from './mutant.ts';

const broker = 'services/broker/src/';
const registration = `${broker}metadata/registration.ts`;
const election = `${broker}controller/core/leader-election.ts`;
const ofScenarios = { guard: 'row 122: R7', test: 'tests/simulation/procedures/two-processes.test.ts' };
const ofClaims = {
  file: `${broker}metadata/broker-process.ts`,
  line: 'return zxid === this.#current?.[1] || (sessionId !== undefined && this.#claimSessions.has(sessionId));',
  guard: 'row 122',
  test: `${broker}metadata/registration.test.ts`,
};
const ofRivals = {
  file: registration,
  line: 'if (isSameId && !registrant.process.hasRegistered && !(await registrant.respondsElsewhere(other))) return;',
};

/** Wrong rules for two processes with one broker id. */
export const procedureMutants: readonly Mutant[] = [
  {
    ...ofScenarios,
    name: 'inherit-from-a-copy',
    file: registration,
    line: 'if (!isOwn) process.otherRegistered(mzxid);',
    wrong: '',
    guard: 'row 122: R1',
  },
  { ...ofClaims, name: 'inherit-from-a-clone', wrong: 'return this.hasRegistered && sessionId !== undefined;' },
  { ...ofClaims, name: 'disown-an-unanswered-claim', wrong: 'return zxid === this.#current?.[1];' },
  {
    name: 'inherit-from-a-new-disk',
    file: election,
    line: 'const firstEpoch = Math.max(broker.firstEpoch ?? broker.epoch, directories.get(brokerId)?.since ?? 0);',
    wrong: 'const firstEpoch = broker.firstEpoch ?? broker.epoch;',
    guard: 'row 122: R1',
    test: `${broker}controller/core/log-comparison.test.ts`,
  },
  {
    name: 'trust-any-former-directory',
    file: `${broker}metadata/metadata-image.ts`,
    line: 'return used?.directoryId === current.directoryId;',
    wrong: 'return used !== undefined;',
    guard: 'row 122: R7',
    test: 'tests/simulation/replication/returning-directory.test.ts',
  },
  {
    ...ofScenarios,
    name: 'forget-former-memberships',
    file: election,
    line: 'const own = [[firstEpoch, broker.epoch] as const, ...(broker.formerEpochs ?? [])];',
    wrong: 'const own = [[firstEpoch, broker.epoch] as const];',
    guard: 'row 122',
  },
  {
    name: 'register-over-an-unseen-process',
    file: registration,
    line: 'const { mzxid, version } = last.stat;',
    wrong: 'const [mzxid, version] = [last.stat.mzxid, undefined];',
    guard: 'row 122: R1',
    test: `${broker}metadata/registration.test.ts`,
  },
  {
    ...ofScenarios,
    name: 'expel-a-responding-broker',
    ...ofRivals,
    wrong: 'if (isSameId && !registrant.process.hasRegistered) return;',
  },
  {
    name: 'take-a-registration-back',
    ...ofRivals,
    wrong: 'if (isSameId && !(await registrant.respondsElsewhere(other))) return;',
    guard: 'row 122',
    test: `${broker}metadata/registration.test.ts`,
  },
  {
    ...ofScenarios,
    name: 'ignore-a-taken-registration',
    file: `${broker}metadata/membership.ts`,
    line: "return session.state === 'expired' || (image.zxid >= self.brokerEpoch && !isAlive(image, self));",
    wrong: "return session.state === 'expired';",
  },
  {
    name: 'inherit-from-any-process',
    file: election,
    line: 'const isRunning = own.some(([first, last]) => first <= brokerEpoch && brokerEpoch <= last);',
    wrong: 'const isRunning = own.some(([first]) => first <= brokerEpoch) && brokerEpoch <= broker.epoch;',
    guard: 'row 122: R2',
    workload: 'replacements',
  },
];
