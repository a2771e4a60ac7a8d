/** The Ansible role with Debian's ansible-core. */
import { ANSIBLE } from '../tools/sandbox/needs.ts';
import { provide } from '../tools/sandbox/packages.ts';
import { testTheRole } from './support/ansible-suite.ts';

provide(ANSIBLE);
testTheRole('ansible-playbook');
