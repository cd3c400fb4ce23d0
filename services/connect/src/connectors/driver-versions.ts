/**
 * The oldest supported version of each driver, as in the optional peers of the package `naru`. There is no upper bound,
 * because npm would refuse to install Naru beside an application's newer driver.
 */
export const driverVersions: Readonly<Record<string, string>> = {
  // For `IfNoneMatch`, which makes a write conditional.
  '@aws-sdk/client-s3': '3.635.0',
  'hyparquet-writer': '0.17.0',
  // For the export `Redis`.
  ioredis: '5.2.5',
  // For `jsonStrings`, without which long numbers in JSON columns are rounded.
  mysql2: '3.10.0',
  pg: '8.0.3',
};
