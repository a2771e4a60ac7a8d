/**
 * Compares Redis's snapshot with its log. Only Redis can replay a log, so a private server loads each of them in turn.
 *
 * That server has no port, and sees the files through links, so it cannot replace them. It is the replica of a
 * master that does not exist, because a replica writes nothing and lets no key expire.
 *
 * Reference: `DEBUG DIGEST` in Redis's debug.c.
 */
import type { Site } from '../../service/port.ts';
import type { Setup } from '../../service/setup.ts';
import type { RedisFiles } from './files.ts';

const LONGEST_LOAD_SECONDS = 5;

/** Works in the directory $0. $1 has the snapshot $2, and the log $3. Since Redis 7, its parts are in $4. */
const COMPARE = `rm -rf "$0"; mkdir "$0"; cd "$0"; ln -s "$1/$2" dump.rdb
if [ -d "$1/$4" ]; then cp -rs "$1/$4/." appendonlydir; debug='--enable-debug-command yes'
else ln -s "$1/$3" .; debug=; fi
digest() {
  timeout --foreground -sKILL ${LONGEST_LOAD_SECONDS} redis-server --port 0 --unixsocket socket --save '' \\
    --replicaof 127.0.0.1 0 --aof-load-truncated no $debug "$@" > /dev/null &
  until redis-cli -s socket debug digest 2>&1 | grep -xE '[0-9a-f]{40}'; do kill -0 $! || return; sleep 0.01; done
  redis-cli -s socket shutdown nosave > /dev/null; wait
}
snapshot=$(digest); log=$(digest --appendonly yes --appendfilename "$3"); [ "$snapshot" = "$log" ]`;

/** Whether both have the same keys and values. Also false if one cannot be loaded in time, or needs a module. */
export function logEqualsSnapshot(site: Site, files: RedisFiles, setup: Setup): Promise<boolean> {
  const names = [files.snapshot, files.singleLog, files.logDirectory];
  return setup.succeeds('sh', '-ec', COMPARE, `${site.run}/comparison`, site.directory, ...names);
}
