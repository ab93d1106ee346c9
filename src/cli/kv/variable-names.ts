import { err, ok, type Result } from "../../base/index.ts";

/**
 * The variables that make a loader, the C library, a shell or an interpreter load code, look elsewhere for it, or
 * evaluate the value. With one of them, the permission to write a key would be the permission to run a program.
 */
const RESERVED: readonly (readonly [actor: string, names: string])[] = [
  [
    "the loader or the C library",
    "LD_.* DYLD_.* GLIBC_.* MALLOC_.* GCONV_PATH GETCONF_DIR HOSTALIASES LOCALDOMAIN LOCPATH NLSPATH RES_OPTIONS TMPDIR TZDIR",
  ],
  [
    "a shell",
    `_ BASH BASH_.* BASHOPTS BASHPID CDPATH ENV EUID EXECIGNORE FPATH FUNCNAME GLOBIGNORE GROUPS HISTCMD HISTFILE HOME IFS
    LINENO MAILCHECK MAILPATH OLDPWD OPTIND PATH POSIXLY_CORRECT PPID PROMPT PROMPT_COMMAND PS[0-4] PWD RANDOM SECONDS SHELL
    SHELLOPTS SHLVL SRANDOM UID ZDOTDIR COMP_WORDBREAKS DIRSTACK EPOCHREALTIME EPOCHSECONDS PIPESTATUS XDG_CONFIG_HOME`,
  ],
  [
    // Zsh and ksh evaluate the value of an integer variable, and run the commands in its subscripts.
    "a shell",
    `COLUMNS EGID ERRNO FUNCNEST GID HISTSIZE JOBMAX KEYTIMEOUT KSH.* LINES LISTMAX LOGCHECK MODULE_PATH (READ)?NULLCMD
    PROMPT[2-4] R(PROMPT2?|PS[12]) SAVEHIST SPROMPT TMOUT TMPPREFIX TRY_BLOCK_.* ZLE_.* ZSH_.*`,
  ],
  [
    "an interpreter",
    `NODE_OPTIONS NODE_PATH BUN_.* PYTHON[A-Z].* PERL5.* PERLIO PERLLIB RUBYLIB RUBYOPT GEM_HOME GEM_PATH BUNDLE_GEMFILE
    CLASSPATH JAVA_HOME JAVA_TOOL_OPTIONS JDK_JAVA_OPTIONS _JAVA_OPTIONS DOTNET_STARTUP_HOOKS DOTNET_ADDITIONAL_DEPS CORECLR_.*
    PHPRC PHP_INI_SCAN_DIR LUA_(INIT|PATH|CPATH).* ERL_(A|Z)?FLAGS ERL_LIBS`,
  ],
  [
    "a TLS library",
    "OPENSSL_(CONF|ENGINES|MODULES) SSL_CERT_(DIR|FILE) SSLKEYLOGFILE NODE_EXTRA_CA_CERTS NODE_TLS_REJECT_UNAUTHORIZED",
  ],
  // They decide where the next command of a shell sends its token.
  ["Konsul", "KONSUL_.* CONSUL_HTTP_.*"],
];

const PATTERNS = RESERVED.map(([actor, names]) => [actor, new RegExp(`^(${names.replaceAll(/\s+/g, "|")})$`)] as const);

/** Whether a key's name below its prefix has the form of a variable, even of a reserved one. */
export function givesVariable(path: string): boolean {
  return /^[a-z_/.-][\w/.-]*$/i.test(path) && !path.endsWith("/");
}

/** The variable for a key's name below its prefix: `db/host` is `DB_HOST`. The error completes a sentence about the key. */
export function variableName(path: string, isAllowed: (name: string) => boolean = () => false): Result<string, string> {
  if (!givesVariable(path))
    return err("gives no variable name: use ASCII letters, digits and _ - . /, with no digit first and no / last");
  const name = path.toUpperCase().replaceAll(/[/.-]/g, "_");
  const actor = PATTERNS.find(([, pattern]) => pattern.test(name))?.[0];
  if (actor === undefined || isAllowed(name)) return ok(name);
  return err(`would set ${name}, on which ${actor} acts: rename the key, or permit the name with --allow ${name}`);
}
