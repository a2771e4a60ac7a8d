import { testCasesOf } from './tier.ts';

testCasesOf('machines');
