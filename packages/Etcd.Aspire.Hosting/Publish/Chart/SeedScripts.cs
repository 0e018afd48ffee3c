using System.Text.RegularExpressions;
using Aspire.Hosting.Run;
using Aspire.Hosting.Users;
using Etcd.Configuration;

namespace Aspire.Hosting.Publish.Chart;

/// <summary>Writes the seeded settings, one merged file per prefix, and the scripts that apply them with "etcdctl config seed".</summary>
internal static partial class SeedScripts
{
    private const string UnreadAdvice = "Correct the prefix in WithSettings. If another program reads it, call WithSettings only if "
        + "builder.ExecutionContext.IsRunMode, and seed it with 'etcdctl config seed'.";

    [GeneratedRegex("[^A-Za-z0-9@_-]")]
    private static partial Regex NotInFileName { get; }

    // The shells and etcdctl's lists would each need another quoting. Such a name only keeps its warning.
    [GeneratedRegex(@"[^\w:.@ -]")]
    private static partial Regex NotInArgument { get; }

    public static void Add(ChartOutput output)
    {
        output.Cluster.Seed?.Read();
        var seeds = (output.Cluster.Seed?.Pending ?? [])
            .Select(seed => (seed.Key, All: seed.Value, Used: WithoutOtherEnvironments(output, seed.Key, seed.Value)))
            .Where(static seed => seed.Used.Count > 0 || seed.All.Count == 0)
            .ToDictionary(static seed => seed.Key, static seed => seed.Used);
        foreach (SealedSettings settings in output.Cluster.Sealed)
            WarnOfUnsealed(output, settings, seeds);

        if (seeds.Count == 0)
            return;

        foreach ((string prefix, IReadOnlyDictionary<string, string?> settings) in seeds)
        {
            RequireNoSecrets(output, prefix, settings);
            output.Add(FileOf(prefix), EtcdSettingsFile.Format(settings, EtcdSettingsFormat.Yaml));
        }

        string etcdctl = $"kubectl --namespace {output.Release.Namespace} exec -i {output.Release.Name}-0 -- etcdctl";
        string[] inClear = [.. seeds.Values.SelectMany(EtcdSecrets.FindPlaintext).Distinct().Where(static name => !NotInArgument.IsMatch(name))];
        string options = "- --format yaml --author AppHost" + string.Concat(inClear.Select(static name => $" --in-clear '{name}'"));
        const string NeedsPrefix = "--restart-with needs one PREFIX, and ETCDCTL=etcdctl: the program cannot run in a member.";
        output.Add("seed.sh", $$"""
            # usage: sh seed.sh [PREFIX] [FLAG...]      The flags are those of "etcdctl config seed", such as --stages 1,25%,100%.
            set -e
            only= seeded=
            case $1 in '' | -*) ;; *) only=${1%/}/; shift ;; esac
            case " $*" in *' --restart-with'*) [ "$only" ] && [ "$ETCDCTL" ] || { echo '{{NeedsPrefix}}' >&2; exit 1; } ;; esac
            seed() {
              prefix=$1 file=$(dirname "$0")/$2; shift 2
              [ "${only:-$prefix}" = "$prefix" ] || return 0
              ${ETCDCTL:-{{etcdctl}}} config seed "$prefix" {{options}} "$@" <"$file"
              seeded=1
            }
            {{Calls("seed", @"'\''", " \"$@\"")}}
            [ "$seeded" ] || { echo "The AppHost has no settings for $only" >&2; exit 1; }

            """.ReplaceLineEndings("\n"));
        output.Add("seed.ps1", $$"""
            # usage: seed.ps1 [PREFIX] [FLAG...]      The flags are those of "etcdctl config seed", such as --stages '1,25%,100%'.
            $OutputEncoding = [Text.UTF8Encoding]::new($false)
            $only, $seeded, $flags = $null, $false, @($args | ForEach-Object { $_ -join ',' })
            if ($flags -and $flags[0] -notlike '-*') { $only = $flags[0].TrimEnd('/') + '/'; $flags = @($flags | Select-Object -Skip 1) }
            if (($flags -like '--restart-with*') -and -not ($only -and $env:ETCDCTL)) { throw '{{NeedsPrefix}}' }
            $program, $arguments = -split $(if ($env:ETCDCTL) { $env:ETCDCTL } else { '{{etcdctl}}' })
            $null = Get-Command $program -ErrorAction Stop
            function Seed($prefix, $file) {
                if ($only -and $only -cne $prefix) { return }
                Get-Content -Raw -Encoding UTF8 (Join-Path $PSScriptRoot $file) -ErrorAction Stop | & $program $arguments config seed $prefix {{options}} $flags
                if ($LASTEXITCODE) { exit $LASTEXITCODE }
                $script:seeded = $true
            }
            {{Calls("Seed", "''", "")}}
            if (-not $seeded) { throw "The AppHost has no settings for $only" }

            """.ReplaceLineEndings("\n"));

        string Calls(string function, string escapedQuote, string flags) => string.Join(
            '\n',
            seeds.Keys.Select(prefix => $"{function} '{prefix.Replace("'", escapedQuote, StringComparison.Ordinal)}' '{FileOf(prefix)}'{flags}"));
    }

    /// <summary>Leaves out the layers of environments in which no service runs, and refuses other settings that no service may read.</summary>
    private static Dictionary<string, string?> WithoutOtherEnvironments(
        ChartOutput output, string prefix, IReadOnlyDictionary<string, string?> settings)
    {
        (List<DeclaredService> services, List<ServiceUser> users) = (output.Cluster.Services, output.Cluster.Users);
        bool runsDevelopment = services.Exists(static service => service.OwnEnvironments.Contains("Development"));
        Dictionary<string, string?> used = new(StringComparer.OrdinalIgnoreCase);
        foreach ((string name, string? value) in settings)
        {
            string key = prefix + name.Replace(':', '/');
            bool IsForDevelopment() =>
                key.Contains("@Development/", StringComparison.Ordinal) || services.Exists(s => IsIn(key, s.Keys.Layer("Development")[0]));
            if (!runsDevelopment && IsForDevelopment())
                continue;

            // Without any user, the installation's own values declare the readers.
            string[] grants =
                [.. users.SelectMany(static user => user.Prefixes.Keys).Where(grant => key.StartsWith(grant, StringComparison.OrdinalIgnoreCase))];
            if (users.Count == 0 || grants.Any(grant => IsIn(key, grant)))
                used[name] = value;
            else if (grants is [var alike, ..])
                throw output.Refusal($"No service reads {key}, because names are case-sensitive. Did you mean '{alike}' in WithSettings?");
            else if (!services.Exists(s => IsIn(key, s.Keys.Layer(s.Keys.SettingsName)[0][..^1] + "@")))
                throw output.Refusal($"No service of this AppHost may read {key}. {UnreadAdvice}");
        }

        if (used.Count < settings.Count)
            output.Warnings.Add($"Settings for '{prefix}' are left out, because no service is published for their environment.");

        return used;

        static bool IsIn(string key, string layer) => key.StartsWith(layer, StringComparison.Ordinal);
    }

    private static void RequireNoSecrets(ChartOutput output, string prefix, IReadOnlyDictionary<string, string?> settings)
    {
        if (EtcdSecrets.FindPlaintext(settings).Where(IsUndeclared).ToArray() is [var secret, .. var others])
        {
            throw output.Refusal($"{secret} in the settings for '{prefix}' looks like a secret, and would be published. {Advice(secret)}"
                + (others.Length > 0 ? $" The same holds for {string.Join(", ", others)}." : ""));
        }

        // A doubtful setting must not keep anyone from publishing, but these files are committed.
        output.Warnings.AddRange(
            from setting in settings
            where IsUndeclared(setting.Key) && !string.IsNullOrWhiteSpace(setting.Value) && !EtcdSealingKey.IsSealed(setting.Value)
            where EtcdSecrets.LooksSecret(setting.Key, setting.Value)
            select $"{setting.Key} in the settings for '{prefix}' may be a secret, and is published. {Advice(setting.Key)}");

        bool IsUndeclared(string name) => !output.Cluster.PublishedInClear.Contains(name);

        static string Advice(string name) =>
            "Seal it with 'etcdctl config seal', or move it to a file that only a local run seeds. "
                + $"If it is no secret, call PublishInClear(\"{name}\").";
    }

    private static string FileOf(string prefix) => $"settings/{NotInFileName.Replace(prefix[..^1], ".")}.yaml";

    // Sealing is randomized and needs the secret, so publishing cannot do it. The sealed values come from a committed file instead.
    private static void WarnOfUnsealed(ChartOutput output, SealedSettings settings, Dictionary<string, Dictionary<string, string?>> seeds)
    {
        string[] layers =
        [
            .. from service in output.Cluster.Services
               where service.Resource.Name == settings.Service
               from environment in service.OwnEnvironments
               select service.Keys.Layer($"{service.Keys.SettingsName}@{environment}")[0],
            settings.Prefix,
        ];
        string[] missing =
            [.. settings.Names.Where(name => !layers.Any(layer => EtcdSealingKey.IsSealed(seeds.GetValueOrDefault(layer)?.GetValueOrDefault(name))))];
        if (missing.Length > 0)
        {
            output.Warnings.Add($"'{settings.Service}' will lack {string.Join(", ", missing)}, because parameters are sealed only in a local run. "
                + $"Seal the values into a file with 'etcdctl config seal', and seed that with WithSettings(FILE, \"{layers[0]}\").");
        }
    }
}
