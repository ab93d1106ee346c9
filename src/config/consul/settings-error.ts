/** Invalid configuration or definitions. The message names the file, the line and the setting. */
export class SettingsError extends Error {
  override readonly name = "SettingsError";
}
