import { service } from '../../../../src/resources/services/samba/program.ts';
import { SAMBA } from '../../sandbox/needs.ts';
import { HAS_BACKLOG, type ServiceFixture } from './fixture.ts';

/** The client is root, because a test must add no account to the machine. */
export const SMB_CLIENT = 'smbclient //$ip/files -s /dev/null -U root%secret';

export const samba: ServiceFixture = {
  service,
  needs: SAMBA,
  admit: `sed -i 's/@users/root/' $data/shares.conf
    printf 'secret\\nsecret\\n' | smbpasswd -c $run/smb.conf -s -a root
    sync -f $data`,
  write: `echo $word | ${SMB_CLIENT} -c "put - $word"`,
  read: `cd $(mktemp -dp $home)
    ${SMB_CLIENT} -c 'prompt; mget *' >&2
    find . -type f -exec cat {} +`,
  limitClients: "printf '[global]\\nmax smbd processes = 10\\n' >> $data/shares.conf",
  harden: `printf '[global]\\nserver smb encrypt = required\\n' >> $data/shares.conf
    smbpasswd -c $run/smb.conf -d daemon`,
  essentials: ['$data/files', '$data/private', '$data/shares.conf'],
  localPlace: `printf '[more]\\npath = %s\\nread only = no\\n' $home >> $data/shares.conf`,
  outsiders: {
    'a slow download': {
      settings: `mkdir $data/large; truncate -s 1G $data/large/file
        printf '[large]\\npath = %s\\n' $data/large >> $data/shares.conf`,
      begin: `${SMB_CLIENT.replace('/files', '/large')} -c 'get file -' | sleep 900`,
      isReady: HAS_BACKLOG,
    },
  },
  override: "printf '[global]\\nsync always = no\\n' >> $data/shares.conf",
  existing: {
    make: `private /etc/samba /var/lib/samba /var/cache/samba /var/log/samba
      mkdir -p $data/documents /run/samba
      printf '[files]\\npath = %s\\nread only = no\\n' $data/documents > $data/shares.conf
      cat $data/shares.conf >> /etc/samba/smb.conf
      printf 'secret\\nsecret\\n' | smbpasswd -s -a root
      smbd --foreground &
      until echo old | ${SMB_CLIENT} -c 'put - old'; do kill -0 $!; done
      cp -a /var/lib/samba/private $data`,
  },
};
