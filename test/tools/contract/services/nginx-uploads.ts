/** The tests write to nginx through WebDAV. Holdfast configures no uploads itself, so the tests add this location. */
import { trustedPath, withPinned } from '../../../../src/linux/host/trusted-path.ts';
import { service as nginx } from '../../../../src/resources/services/nginx/program.ts';
import type { Service } from '../../../../src/resources/services/port.ts';

/** Users in the file `passwords` may PUT and DELETE files in /uploads/. */
export const uploadLocation = (data: string): string =>
  `location /uploads/ { dav_methods PUT DELETE; min_delete_depth 2; client_body_temp_path ${data}/incoming; ` +
  `limit_except GET { auth_basic uploads; auth_basic_user_file ${data}/passwords; } }`;

/** A shell script that lets a running server take uploads, as an operator would do it. */
export function enableUploads(data: string, run: string, credentials: string): string {
  const [user, password] = credentials.split(':');
  return `if [ ! -e ${data}/passwords ]; then
      install -do www-data ${data}/www/uploads
      echo '${user}:{PLAIN}${password}' > ${data}/passwords
      echo '${uploadLocation(data)}' >> ${data}/server.conf
      kill -HUP $(cat ${run}/pid)
    fi`;
}

/** The location is in the generated file, so a test may overwrite `server.conf`. */
export const nginxWithUploads: Service = {
  ...nginx,

  async adopt(site, setup) {
    await nginx.adopt?.(site, setup);
    await setup.addFile(`${site.directory}/passwords`, '', '640');
    const pages = await setup.wait(trustedPath(`${site.directory}/www`));
    await setup.wait(
      withPinned(pages, (pinned) => setup.run('mkdir', '-pm755', `${pinned}/uploads`)),
    );
  },

  async configure(site, setup) {
    await nginx.configure(site, setup);
    const insertion = `/server[.]conf;/i ${uploadLocation(site.directory)}`;
    await setup.run('sed', '-i', insertion, `${site.run}/nginx.conf`);
  },

  async inspect(site, setup) {
    const inspection = await nginx.inspect(site, setup);
    return {
      ...inspection,
      async prepareLaunch(launch) {
        await setup.giveTo('root:www-data', `${site.directory}/passwords`);
        await setup.giveTo('www-data:www-data', `${site.directory}/www/uploads`);
        await inspection.prepareLaunch?.(launch);
      },
    };
  },
};
