/** All checkers of one history. Each has a file of its own and a test that makes it speak. */

import { AnswerChecker } from './answers.ts';
import { ClaimChecker } from './claims.ts';
import { ClientChecker } from './clients.ts';
import { EpochChecker } from './epochs.ts';
import { StrangerChecker } from './foreign-keys.ts';
import { HarmChecker } from './harm.ts';
import { HistoryChecker } from './history.ts';
import { LateWriteChecker } from './late-writes.ts';
import { LeaseChecker } from './lease.ts';
import { MountChecker } from './mounts.ts';
import { OwnershipChecker } from './ownership.ts';
import { PlacementChecker } from './placement.ts';
import { PowerChecker } from './power.ts';
import { RaftChecker } from './raft.ts';
import { RecordChecker } from './records.ts';
import type { Report } from './report.ts';
import { ReservationChecker } from './reservations.ts';
import { ServiceDataChecker } from './service-data.ts';
import { TimeoutsChecker } from './timeouts.ts';
import { TwinChecker } from './twins.ts';
import { UnnoticedChecker } from './unnoticed.ts';
import { VisibleChecker } from './visible.ts';

export class Checkers {
  readonly raft: RaftChecker;
  readonly ownership: OwnershipChecker;
  readonly lateWrites: LateWriteChecker;
  readonly mounts: MountChecker;
  readonly visible: VisibleChecker;
  readonly records: RecordChecker;
  readonly lease: LeaseChecker;
  readonly timeouts: TimeoutsChecker;
  readonly strangers: StrangerChecker;
  readonly reservations: ReservationChecker;
  readonly twins: TwinChecker;
  readonly history: HistoryChecker;
  readonly unnoticed: UnnoticedChecker;
  readonly placement: PlacementChecker;
  readonly power: PowerChecker;
  readonly serviceData: ServiceDataChecker;
  readonly claims: ClaimChecker;
  readonly clients: ClientChecker;
  readonly epochs: EpochChecker;
  readonly harm: HarmChecker;
  readonly answers: AnswerChecker;

  constructor(report: Report, times: ConstructorParameters<typeof LeaseChecker>[1]) {
    this.raft = new RaftChecker(report);
    this.ownership = new OwnershipChecker(report);
    this.lateWrites = new LateWriteChecker(report);
    this.mounts = new MountChecker(report);
    this.visible = new VisibleChecker(report);
    this.records = new RecordChecker(report);
    this.lease = new LeaseChecker(report, times);
    this.timeouts = new TimeoutsChecker(report);
    this.strangers = new StrangerChecker(report);
    this.reservations = new ReservationChecker(report);
    this.twins = new TwinChecker(report);
    this.history = new HistoryChecker(report);
    this.unnoticed = new UnnoticedChecker(report);
    this.placement = new PlacementChecker(report);
    this.power = new PowerChecker(report);
    this.serviceData = new ServiceDataChecker(report);
    this.claims = new ClaimChecker(report);
    this.clients = new ClientChecker(report);
    this.epochs = new EpochChecker(report);
    this.harm = new HarmChecker(report);
    this.answers = new AnswerChecker(report, times);
  }
}
