/** The recipe for nginx. Each start writes the main configuration, which includes the operator's own. */
import { firstStart, ownedBy, type Recipe, script } from './recipe.ts';

export const nginx: Recipe = {
  about: 'A web server that also takes uploads',
  write({ directory, run, host }) {
    const site = `${directory}/site`;
    const create = `mkdir -m 755 $new/www $new/www/uploads
echo alive > $new/alive
touch $new/server.conf
install -m 640 -g www-data /dev/null $new/passwords`;
    const configure = `install -d ${run}
cat > ${run}/nginx.conf <<'END'
user www-data;
worker_processes auto;
worker_shutdown_timeout 20s;
pid ${run}/pid;
error_log stderr;
events {}
http {
  include /etc/nginx/mime.types;
  access_log syslog:server=unix:/dev/log,nohostname;
  client_body_temp_path ${site}/incoming; # On the same disk, an upload appears in one step.
  server {
    listen ${host}:80;
    root ${site}/www;
    location = /.alive { alias ${site}/alive; access_log off; auth_basic off; }
    location /uploads/ {
      dav_methods PUT DELETE;
      limit_except GET { auth_basic uploads; auth_basic_user_file ${site}/passwords; }
    }
    include ${site}/server.conf;
  }
}
END`;
    return {
      install: 'apt install nginx && systemctl disable --now nginx',
      notes: [
        `Put pages into ${site}/www, and settings into ${site}/server.conf.`,
        'nginx never syncs an upload, so the mount does. To let a user PUT files into /uploads/:',
        `  echo "NAME:$(openssl passwd -6)" >> ${site}/passwords`,
      ],
      mountOption: 'sync',
      resources: `- name: nginx
  type: application
  needs: [data, address]
  start-timeout: 1min
  stop-timeout: 30s
  monitor-interval: 5s
  monitor-timeout: 10s
  parameters:
    recover:${script(4, firstStart(site, create), ownedBy('www-data:www-data', `${site}/www/uploads`), configure)}
    command: [nginx, -c, ${run}/nginx.conf]
    pid-file: ${run}/pid
    stop-signal: SIGQUIT # Finishes the running requests.
    readiness: { http: "http://${host}/.alive" } # a file on the shared disk`,
    };
  },
};
