/** How long a node's iSCSI initiator waits for a silent target. The laboratory's nodes boot with 5 s. */

/** The shell command that sets this time for all sessions of a node. */
export const setReplacementTimeout = (seconds: number): string =>
  `echo ${seconds} | tee /sys/class/iscsi_session/*/recovery_tmo`;

/** The shell command that restores open-iscsi's own default. */
export const USUAL_INITIATOR = setReplacementTimeout(120);
