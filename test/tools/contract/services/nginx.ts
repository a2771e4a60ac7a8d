import { service } from '../../../../src/resources/types/nginx/program.ts';
import { NGINX } from '../../sandbox/needs.ts';
import { CURL, type ServiceFixture } from './fixture.ts';

const CLIENT_IP = '127.0.0.9';
const CLIENT = `${CURL} --interface ${CLIENT_IP} -u client:secret`;

export const nginx: ServiceFixture = {
  service,
  needs: NGINX,
  admit: "echo 'client:{PLAIN}secret' >> $data/passwords",
  write: `echo $word | ${CLIENT} -T - http://$ip/uploads/$word`,
  read: `for name in $(ls $data/www/uploads); do ${CLIENT} http://$ip/uploads/$name; done`,
  harden: `echo 'allow ${CLIENT_IP}; deny all;' >> $data/server.conf`,
};
