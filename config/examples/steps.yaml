# yaml-language-server: $schema=../holdfast.schema.json
#
# Commands that leave no process. Here a cron job works only on the owner.
# Put in your own values, then run `holdfast apply -f steps.yaml`.
groups:
  - name: reports
    resources:
      # The job begins with `test -e /run/reports-here &&`. A reboot empties /run.
      - name: flag
        type: steps
        start: [touch, /run/reports-here]
        stop: [rm, -f, /run/reports-here]
        monitor: { command: [test, -e, /run/reports-here] } # optional
