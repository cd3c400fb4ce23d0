/** A series of failures is not attributed to chance if it is less probable than this. */
const chanceMin = 1e-6;
/** Below this failure rate, the attempts of a job protect it well enough. */
const rateMin = 0.2;
/** Limits the failures that are attributed to chance to 270. */
const rateMax = 0.95;
/** This many successes in a row end a period. */
const cleanRun = 20;
/** The counts are halved at this number of successes, so that they describe recent jobs. */
const successesMax = 100;

/**
 * The results of a worker since its dependency was last reliable. A dependency that fails 90 % of its calls looks like
 * a queue in which 90 % of the jobs always fail, except that its jobs succeed when they are repeated. The period
 * therefore estimates the failure rate without the repeated failures of jobs that have never succeeded.
 */
export class FailurePeriod {
  /** The jobs that have failed for the first time. */
  failedJobs = 0;
  #failedRetries = 0;
  #successes = 0;
  /** The failures of the jobs that have succeeded afterwards. */
  #transientFailures = 0;
  #successesInRow = 0;
  #failedSerial = 0;

  /** The failures before the first success belong to a total outage, and say nothing about a job. */
  get hasSuccess(): boolean {
    return this.#successes > 0;
  }

  /** The failure rate of first runs, without the job that is being judged. */
  get firstRunRate(): number {
    return this.#rateOf(this.failedJobs - 1);
  }

  /** Slow failures arrive after many fast successes, so the run must also be unbroken in the order of the starts. */
  hasEndedBefore(serial: number): boolean {
    return this.#successesInRow >= cleanRun && serial > this.#failedSerial + cleanRun;
  }

  onFailure(serial: number, isRetry: boolean): void {
    this.#successesInRow = 0;
    this.#failedSerial = Math.max(this.#failedSerial, serial);
    if (!isRetry) this.failedJobs++;
    else if (this.hasSuccess) this.#failedRetries++;
  }

  onSuccess(earlierFailures: number): void {
    this.#successesInRow++;
    this.#transientFailures += earlierFailures;
    if (++this.#successes < successesMax) return;
    this.#successes /= 2;
    this.#transientFailures /= 2;
    this.#failedRetries /= 2;
    this.failedJobs /= 2;
  }

  /** Whether a healthy job may have failed this often by chance. */
  explains(failures: number): boolean {
    const transientRate = this.#rateOf(this.#transientFailures);
    if (Math.max(this.firstRunRate, transientRate) < rateMin) return false;
    // Until enough jobs were repeated, it is unknown whether the failures of the first runs are transient.
    return this.firstRunRate ** this.#failedRetries > chanceMin || transientRate ** failures > chanceMin;
  }

  #rateOf(failures: number): number {
    return failures > 0 ? Math.min(failures / (failures + this.#successes), rateMax) : 0;
  }
}
