/** What an I/O error damages depends on its moment, so this tier tries many. */
import { describe, it } from 'vitest';
import { prepareService } from '../../resources/support/service-run.ts';
import { ioErrors } from './service.ts';
import { SERVICE_FIXTURES } from './services/index.ts';

describe.each(Object.keys(SERVICE_FIXTURES))('the type %s', (type) => {
  it.each(['ext4', 'xfs'] as const)(
    'needs no operator after many I/O errors on %s',
    async (fstype) => ioErrors(await prepareService(type, { fstype }), 12),
  );
});
