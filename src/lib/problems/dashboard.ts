/** The problem codes about the dashboard. */
import type { ProblemTable } from './table.ts';

export const DASHBOARD = {
  DASHBOARD_LINK: {
    cause: 'the dashboard link is missing or already used',
    remedy:
      'open the full link that `holdfast dashboard` printed; restart the command to get a link for another browser',
  },
  DASHBOARD_ORIGIN: {
    cause: 'another web page sent the request, or the host name is wrong',
    remedy: 'open the dashboard at its own address; a reverse proxy must preserve the Host header',
  },
  DASHBOARD_SETTINGS: {
    cause: 'dashboard.yaml is missing, invalid, or accessible to other users',
    remedy:
      'create it with `holdfast dashboard account`; keep mode 0600; check it with `holdfast dashboard info`',
  },
  DASHBOARD_CERTIFICATE: {
    cause: 'the dashboard cannot read or create its TLS certificate',
    remedy:
      'run as root and install openssl, or name a matching certificate and key under `tls:` in dashboard.yaml',
  },
  SIGN_IN_NEEDED: {
    cause: 'you are not signed in, or your session has ended',
    remedy: 'sign in again',
  },
  SIGN_IN_REFUSED: {
    cause: 'the name or the password is wrong',
    remedy: 'try again, or ask for `holdfast dashboard account NAME --new-password` on this node',
  },
  ROLE_MISSING: {
    cause: 'your account lacks the role for this group',
    remedy: 'ask an administrator to grant it with `holdfast dashboard account`',
  },
  TOO_MANY_REQUESTS: {
    cause: 'the dashboard has received too many wrong passwords or too many commands',
    remedy: 'wait five minutes, or use the command line on a node',
  },
} as const satisfies ProblemTable;
