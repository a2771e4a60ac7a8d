import { testCasesOf } from './tier.ts';

testCasesOf('long');
