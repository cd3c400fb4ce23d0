// Importing this module fails a test run as soon as a broker in this process sends a code that Kafka would not send.
import type { unexpectedErrorWarning } from '../../services/broker/src/requests/kafka/expected-errors.ts';

// Only the type is imported, because every test file loads this module.
const code: typeof unexpectedErrorWarning = 'NARU_UNEXPECTED_ERROR_CODE';

function failOnUnexpectedError(warning: NodeJS.ErrnoException): void {
  if (warning.code === code) throw warning;
}

// Vitest runs a setup file again for each test file.
if (!process.listeners('warning').some(({ name }) => name === failOnUnexpectedError.name))
  process.on('warning', failOnUnexpectedError);
