/** Turns the driver's news into log lines, metrics, and events for `holdfast watch`. */

import type { ClusterEvent, ClusterStatus } from '../../api/operator.ts';
import { problem } from '../../lib/error.ts';
import type { Logger } from '../../observability/logger.ts';
import { type Metrics, ROLES } from '../../observability/metrics.ts';
import type { News } from '../effects.ts';

export function observe(news: News, metrics: Metrics, logger: Logger): void {
  switch (news.kind) {
    case 'log-problem':
      if (news.problem === null) logger.info('the disk of the log has room again');
      else logger.error('the disk of the log', problem(news.problem));
      break;
    case 'leadership':
      logger.info('leader', { leader: news.leader, term: news.term });
      break;
    case 'configuration':
      logger.info('members of Raft', news.configuration);
      break;
    case 'woke-late':
      metrics.observeLateness(news.byMs);
      break;
    case 'link-changed': {
      const { node, over, state } = news;
      logger.info(`interconnect ${over} to ${node} is ${state}`);
      metrics.observeLink(node, over, state);
      metrics.countLinkChange(node, over, state);
      break;
    }
    case 'local': {
      const { group, epoch, state, detail } = news;
      logger.info(`group ${group} is ${state} here`, { epoch, detail });
      break;
    }
    case 'applied': {
      for (const entry of news.history) {
        const { event, group, node, epoch, detail } = entry;
        logger.info(`history: ${event}`, { group, node, epoch, detail });
        for (const stamp of entry.stamps) metrics.observePhase(stamp);
      }
      for (const group of Object.keys(news.before.groups)) {
        if (Object.hasOwn(news.after.groups, group)) continue;
        metrics.forgetGroup(group);
        metrics.observeLease(group, null);
      }
      break;
    }
  }
}

/** Sets the gauges that change all the time. It runs when Prometheus asks. */
export function observeStatus(metrics: Metrics, status: ClusterStatus, appliedIndex: number): void {
  const {
    leader,
    term,
    commitIndex,
    logStalled,
    logProblem = null,
    quorate,
    members,
    groups,
  } = status;
  const role = ROLES.find((one) => one === status.role) ?? 'follower';
  metrics.observeRaft({ role, leader, term, commitIndex, appliedIndex, logStalled, logProblem });
  metrics.observeQuorate(quorate);
  for (const { node, links } of members) {
    for (const { interconnect, state } of links) metrics.observeLink(node, interconnect, state);
  }
  for (const { group, phase, owner, epoch, local } of groups) {
    metrics.observeGroup({ group, phase, owner, epoch });
    metrics.observeLease(group, local.leaseRemainingMs);
  }
}

export function eventsOf(news: News): readonly ClusterEvent[] {
  switch (news.kind) {
    case 'applied':
      return news.history.map((entry) => ({ kind: 'history', entry }));
    case 'leadership':
      return [{ kind: 'leader', leader: news.leader, term: news.term }];
    case 'configuration':
      return [{ kind: 'configuration', ...news.configuration }];
    case 'link-changed':
      return [{ kind: 'link', node: news.node, interconnect: news.over, state: news.state }];
    case 'local':
    case 'log-problem':
      return [news];
    case 'woke-late':
      return [];
  }
}
