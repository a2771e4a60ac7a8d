/** Turns the driver's news into log lines, metrics, and events for `holdfast watch`. */

import type { HistoryEntry } from '../../cluster/state.ts';
import type { News } from '../../daemon/effects.ts';
import { problem } from '../../lib/error.ts';
import { isGiveBack } from '../../lib/give-back.ts';
import { onceForEach } from '../../lib/map.ts';
import type { Logger, LogLevel } from '../../linux/logger/logger.ts';
import type { ClusterEvent } from '../api/operator.ts';
import { entryText, inParentheses, subjectText } from '../explain/entry.ts';
import { isReplayed, type Metrics } from '../metrics/metrics.ts';
import { newLine } from './history-lines.ts';

export function observe(news: News, metrics: Metrics, logger: Logger): void {
  metrics.count(news);
  switch (news.kind) {
    case 'log-problem':
      if (news.problem === null) logger.info('the data directory has free space again');
      else if (news.problem === 'DATA_DISK_FILLING')
        logger.warn('the data directory is filling up', problem(news.problem));
      else logger.error('the data directory is low on free space', problem(news.problem));
      break;
    case 'leadership': {
      const { leader, term } = news;
      const sentence = `${leader ?? 'no node'} leads the cluster in term ${term}`;
      logger[leader === null ? 'warn' : 'info']('leader', { leader, term, sentence });
      break;
    }
    case 'configuration':
      logger.info('members of Raft', news.configuration);
      break;
    case 'link-changed': {
      const { node, over, state } = news;
      logger[state === 'dead' ? 'warn' : 'info'](`interconnect ${over} to ${node} is ${state}`);
      break;
    }
    case 'local': {
      const { group, epoch, state, detail } = news;
      const isTrouble =
        state === 'killing' ||
        state === 'degraded' ||
        (['starting', 'serving', 'stopping'].includes(state) && detail !== '');
      const is = state === 'killing' ? 'being killed' : state;
      const sentence = `${group} (epoch ${epoch}) is ${is} on this node${inParentheses(detail)}`;
      logger[isTrouble ? 'warn' : 'info'](`group ${group} is ${state} here`, {
        epoch,
        detail,
        sentence,
      });
      break;
    }
    case 'applied': {
      for (const entry of linesIn(news)) {
        const { event, group, node, epoch, detail } = entry;
        const subject = subjectText(entry);
        const sentence = `#${entry.index} ${subject}${entryText(entry)}`;
        const isOld = isReplayed(entry);
        const facts = {
          group,
          volume: entry.volume,
          node,
          epoch,
          detail,
          sentence: isOld ? `earlier: ${sentence}` : sentence,
        };
        logger[isOld ? 'info' : levelOf(entry)](`history: ${event}`, facts);
      }
      break;
    }
  }
}

/** The log and the events both ask for them. */
const linesIn = onceForEach(({ history, after }: Extract<News, { kind: 'applied' }>) =>
  history.map((entry) => newLine(after, entry)),
);

function levelOf(entry: HistoryEntry): LogLevel {
  const { event, reason } = entry;
  if (
    ['repair', 'mirror-trusted', 'volume-expelled', 'volume-retried', 'volume-degraded'].includes(
      event,
    )
  )
    return 'warn';
  if (event === 'takeover-failed') return isGiveBack(entry) ? 'warn' : 'error';
  return event === 'recovered' || (event === 'assigned' && reason === 'failover') ? 'warn' : 'info';
}

export function eventsOf(news: News): readonly ClusterEvent[] {
  switch (news.kind) {
    case 'applied':
      return linesIn(news).map((entry) => ({ kind: 'history', entry }));
    case 'leadership':
      return [{ kind: 'leader', leader: news.leader, term: news.term }];
    case 'configuration':
      return [{ kind: 'configuration', ...news.configuration }];
    case 'link-changed':
      return [{ kind: 'link', node: news.node, interconnect: news.over, state: news.state }];
    case 'local':
    case 'witness':
    case 'log-problem':
      return [news];
    case 'woke-late':
      return [];
  }
}
