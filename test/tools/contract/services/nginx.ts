import { NGINX } from '../../sandbox/needs.ts';
import { CURL, HAS_BACKLOG, NEW_CERTIFICATE, type ServiceFixture } from './fixture.ts';
import { nginxWithUploads } from './nginx-uploads.ts';

const CLIENT_IP = '127.0.0.9';
const CLIENT = `${CURL} --interface ${CLIENT_IP} -u client:secret`;

export const nginx: ServiceFixture = {
  service: nginxWithUploads,
  needs: NGINX,
  admit: "echo 'client:{PLAIN}secret' >> $data/passwords",
  write: `echo $word | ${CLIENT} -T - http://$ip/uploads/$word`,
  read: `for name in $(ls $data/www/uploads); do ${CLIENT} http://$ip/uploads/$name; done`,
  harden: `echo 'allow ${CLIENT_IP}; deny all;' >> $data/server.conf`,
  essentials: ['$data/www', '$data/server.conf'],
  localPlace: 'echo "location /more/ { root $home; dav_methods PUT; }" >> $data/server.conf',
  outsiders: {
    'a slow download': {
      begin: `truncate -s 1G $data/www/large; exec ${CLIENT} --limit-rate 1K -o /dev/null http://$ip/large`,
      isReady: HAS_BACKLOG,
    },
  },
  needFile: `${NEW_CERTIFICATE}; echo "ssl_certificate $file; ssl_certificate_key $file;" >> $data/server.conf`,
  override: 'touch $data/nginx.conf',
  existing: {
    // By default, nginx writes nothing itself.
    make: 'cp -a /var/www/html $data; mkdir $data/uploads; echo old > $data/uploads/old',
    refusal: {
      code: 'SERVICE_DATA_UNSUITABLE',
      advice: 'move the pages',
      convert: `mv $data $disk/www; mkdir $data; mv $disk/www $data
        echo 'client:{PLAIN}secret' > $data/passwords`,
    },
  },
};
