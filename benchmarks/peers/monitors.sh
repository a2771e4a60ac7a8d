# monitors.sh, in one node: gives the monitors of the promotable database the intervals that its agent advises.
# The monitors elect the first primary and pair it with the standby, so resources.sh lets them run often. After that, the
# standby has its promotion score, and a power loss waits for no monitor. Frequent ones would only cost throughput.
set -e
until [ "$(crm_mon -1 --include=attributes | grep -c 'app-status.*HS:sync')" = 1 ]; do sleep 0.2; done
cibadmin -M -X "<op id='app-m' interval='30s'/>"
cibadmin -M -X "<op id='app-p' interval='29s'/>"
crm_resource --wait
