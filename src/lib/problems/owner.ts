/** The problem codes about starting, changing and stopping a group. */
import type { ProblemTable } from './table.ts';

export const OWNER = {
  MUST_BE_CRITICAL: {
    cause: 'a resource with `critical: false` may run on two nodes at once, and this one must not',
    remedy: 'remove `critical: false`',
  },
  RESOURCE_LEFT_RUNNING: {
    cause:
      'a resource that is not critical could not be stopped, so its group has gone on without waiting for it',
    remedy:
      'stop it by hand on that node, or reboot the node; for `steps`, see "Resources that are not critical"',
  },
  EDIT_FAILED: {
    cause:
      'an edit fails, and cannot be rolled back: ' +
      'it has a new program, a resource does not stop, or it began at feature level 2',
    remedy:
      'correct the resource or its `stop`, and apply the file again; the owner retries meanwhile',
  },
  STORAGE_NEEDS_EPOCH: {
    cause: 'disks and file systems restart only with their whole group',
    remedy: 'run `holdfast restart GROUP`',
  },
  RESTART_FAILED: {
    cause: 'the resource has not come back after its restart; Holdfast keeps retrying it',
    remedy: 'read its output with `holdfast logs GROUP`, and correct the cause',
  },
  RELOAD_UNSUPPORTED: {
    cause: 'Holdfast knows no way to reload this resource',
    remedy: 'give an `application` the key `reload`, or run `holdfast restart GROUP RESOURCE`',
  },
  RELOAD_FAILED: {
    cause: 'the resource has not reloaded its settings, and runs on with the old ones',
    remedy: 'correct its settings, and repeat the command',
  },
  RESOURCE_BUSY: {
    cause: 'the resource is running, but reports that it is recovering or overloaded',
    remedy:
      'wait, or reduce its load; Holdfast does not restart the resource as long as it makes progress',
  },
  RESOURCE_HELD: {
    cause: 'this node still holds part of a resource that it does not own',
    remedy: 'stop what the message names; until then the node may not take the group',
  },
  RESOURCE_MISCONFIGURED: {
    cause: 'a parameter of a resource is missing or cannot be used',
    remedy: 'correct the definition; the message names the parameter',
    lasts: true,
  },
  ADOPTION_FAILED: {
    cause: 'a restarted daemon could not take over the running group, so it stopped the group',
    remedy: 'the message names the resource and the cause; the leader starts the group again',
  },
  STOP_BLOCKED: {
    cause:
      'an application survived both its stop command and SIGKILL, and there is no fenced disk to contain it',
    remedy:
      'kill it on the owner, or correct its `stop`; Holdfast retries. If that daemon exits, it resets its machine',
  },
  STOP_FAILED: {
    cause: 'the agent of a resource could not stop it',
    remedy: 'stop the resource by hand on that node, and correct the `stop` action of its agent',
  },
  ACTION_INTERRUPTED: {
    cause: 'the daemon interrupted the action because the resource must stop at once',
    remedy: 'nothing to do; `holdfast history` shows the reason',
  },
  ACTION_TIMED_OUT: {
    cause: 'a start or stop action of a resource did not finish within its timeout',
    remedy: 'check the resource; if it is healthy but slow, raise its start or stop timeout',
  },
  MONITOR_TIMED_OUT: {
    cause: 'the monitor (health check) of a resource timed out',
    remedy: 'check the resource; if it is healthy but slow, raise its monitor timeout',
  },
} as const satisfies ProblemTable;
