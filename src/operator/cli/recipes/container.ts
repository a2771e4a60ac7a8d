/** The recipe for any image. The mount syncs each write, because Holdfast cannot know whether the program does. */
import type { Recipe } from './recipe.ts';

export const container: Recipe = {
  about: 'A container with its data on the shared disk',
  write: ({ directory, host, container: { image, engine, port, volume } }) => ({
    install: `apt install ${engine === 'docker' ? 'docker.io' : engine}`,
    notes: [
      `The container uses the node's network. Only its files in ${volume} move with the group.`,
      `If the program syncs its own data, remove the mount option \`sync\`: it makes writes slow.`,
    ],
    mountOption: 'sync',
    resources: `- name: container
  type: container
  needs: [data, address]
  start-timeout: 2min
  stop-timeout: 1min
  monitor-interval: 5s
  parameters:
    engine: ${engine}
    image: "${image}"
    recover: [mkdir, -p, ${directory}/data]
    volumes: ["${directory}/data:${volume}"]
    readiness: { tcp: "${host}:${port}" } # Better: {http: URL}, or a command that logs in.`,
  }),
};
