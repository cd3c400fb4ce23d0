// Importing this module fails a test run as soon as a broker in this process sends a code that Kafka would not send.
import { unexpectedErrorWarning } from '../../services/broker/src/requests/kafka/expected-errors.ts';

function failOnUnexpectedError(warning: NodeJS.ErrnoException): void {
  if (warning.code === unexpectedErrorWarning) throw warning;
}

// Vitest runs a setup file again for each test file.
if (!process.listeners('warning').some(({ name }) => name === failOnUnexpectedError.name))
  process.on('warning', failOnUnexpectedError);
