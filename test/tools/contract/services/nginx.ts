import { NGINX } from '../../sandbox/needs.ts';
import { CURL, type ServiceFixture } from './fixture.ts';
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
