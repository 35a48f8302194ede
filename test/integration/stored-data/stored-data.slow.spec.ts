import { describeStoredData } from './describe-stored-data.js';

describe.each(['redis', 'postgres', 'mariadb', 'sqlite', 'zookeeper'] as const)('stored data on %s', (backend) => {
  describeStoredData(backend);
});
