/** Logs the few notices that an operator should see even without running `cluster status`. */
import type { EditedSettings } from '../edited-settings.js';
import { findNotices, findSmallDisk, type NoticeParts } from './notices.js';

export interface NoticeLogParts extends NoticeParts {
  readonly editedSettings: Pick<EditedSettings, 'notices' | 'isUndecided'>;
  readonly onWarning: (fields: Record<string, unknown>, text: string) => void;
}

export class NoticeLog {
  private hasCheckedSettings = false;
  private isDiskSmall = false;

  constructor(private readonly parts: NoticeLogParts) {}

  update(): void {
    this.logIgnoredSettings();
    this.logSmallDisk();
  }

  /**
   * Warns about configured settings that the cluster's shared values override. It only does so once
   * after startup, because a later CONFIG SET is deliberate, and is logged separately.
   */
  private logIgnoredSettings(): void {
    const { sharedSettings, editedSettings, onWarning } = this.parts;
    if (this.hasCheckedSettings || sharedSettings.settingsKnown !== 'current') return;
    if (editedSettings.isUndecided) return;
    this.hasCheckedSettings = true;
    const ignored = findNotices(this.parts).filter(({ check }) => check === 'ignored-setting');
    for (const { check, cause, remedy } of [...ignored, ...editedSettings.notices()])
      onWarning({ check }, `${cause} ${remedy}`);
  }

  /** Warns each time that the disk becomes too small, which a change of `maxmemory` can cause. */
  private logSmallDisk(): void {
    const notice = findSmallDisk(this.parts);
    if (notice !== null && !this.isDiskSmall) {
      this.parts.onWarning({ check: notice.check }, `${notice.cause} ${notice.remedy}`);
    }
    this.isDiskSmall = notice !== null;
  }
}
