import { describeStoredData } from './describe-stored-data.js';

describe('stored data on cassandra', () => {
  describeStoredData('cassandra');
});
