import { testDrawnRunsOf } from './drawn-as-tests.ts';

testDrawnRunsOf('release');
