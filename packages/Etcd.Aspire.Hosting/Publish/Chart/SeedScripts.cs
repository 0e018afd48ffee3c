using System.Text.RegularExpressions;
using Aspire.Hosting.Run;
using Etcd.Configuration;

namespace Aspire.Hosting.Publish.Chart;

/// <summary>Writes the seeded settings, one merged file per prefix, and the scripts that apply them with "etcdctl config seed".</summary>
internal static partial class SeedScripts
{
    [GeneratedRegex("[^A-Za-z0-9@_-]")]
    private static partial Regex NotInFileName { get; }

    public static void Add(ChartOutput output)
    {
        output.Cluster.Seed?.Read();
        Dictionary<string, IReadOnlyDictionary<string, string?>> seeds = new(output.Cluster.Seed?.Pending ?? []);
        foreach (SealedSettings settings in output.Cluster.Sealed)
            WarnOfUnsealed(output, settings, seeds);

        if (seeds.Count == 0)
            return;

        foreach ((string prefix, IReadOnlyDictionary<string, string?> settings) in seeds)
        {
            foreach ((string name, string? value) in settings)
                RequireNoSecret(output, prefix, settings, name, value);

            output.Add(FileOf(prefix), EtcdSettingsFile.Format(settings, EtcdSettingsFormat.Yaml));
        }

        string etcdctl = $"kubectl --namespace {output.Release.Namespace} exec -i {output.Release.Name}-0 -- etcdctl";
        const string Options = "- --format yaml --author AppHost";
        output.Add("seed.sh", $$"""
            # Run it with sh. It keeps the settings that someone has edited in the cluster, and names them.
            set -e
            cd "$(dirname "$0")"
            seed() { ${ETCDCTL:-{{etcdctl}}} config seed "$1" {{Options}} <"$2"; }
            {{Calls("seed", @"'\''")}}

            """.ReplaceLineEndings("\n"));
        output.Add("seed.ps1", $$"""
            # It keeps the settings that someone has edited in the cluster, and names them.
            $OutputEncoding = [Text.UTF8Encoding]::new($false)
            $program, $arguments = -split $(if ($env:ETCDCTL) { $env:ETCDCTL } else { '{{etcdctl}}' })
            $null = Get-Command $program -ErrorAction Stop
            function Seed($prefix, $file) {
                Get-Content -Raw -Encoding UTF8 (Join-Path $PSScriptRoot $file) -ErrorAction Stop | & $program $arguments config seed $prefix {{Options}}
                if ($LASTEXITCODE) { exit $LASTEXITCODE }
            }
            {{Calls("Seed", "''")}}

            """.ReplaceLineEndings("\n"));

        string Calls(string function, string escapedQuote) =>
            string.Join('\n', seeds.Keys.Select(prefix => $"{function} '{prefix.Replace("'", escapedQuote, StringComparison.Ordinal)}' '{FileOf(prefix)}'"));
    }

    private static void RequireNoSecret(ChartOutput output, string prefix, IReadOnlyDictionary<string, string?> settings, string name, string? value)
    {
        if (string.IsNullOrWhiteSpace(value) || EtcdSealingKey.IsSealed(value) || !EtcdSecrets.LooksSecret(name, value))
            return;

        const string Advice = "Seal it with 'etcdctl config seal', or move it to a file that only a local run seeds.";
        // Masking also hides what it cannot judge, such as Limit:Value. That must not keep anyone from publishing.
        // A sibling may be its label, as a header's Name is for its Value.
        string section = name[..(name.LastIndexOf(':') + 1)];
        bool isLabeled = settings.Any(other => other.Key != name && other.Key.StartsWith(section, StringComparison.OrdinalIgnoreCase)
            && other.Key.IndexOf(':', section.Length) < 0 && other.Value is { } label && EtcdSecrets.LooksSecret(label, null));
        if (isLabeled || EtcdSecrets.LooksSecret(name, null) || EtcdSecrets.LooksSecret("", value))
            throw output.Refusal($"{name} in the settings for '{prefix}' looks like a secret, and would be published. {Advice}");

        output.Warnings.Add($"{name} in the settings for '{prefix}' is published in clear. If it is a secret: {Advice}");
    }

    private static string FileOf(string prefix) => $"settings/{NotInFileName.Replace(prefix[..^1], ".")}.yaml";

    // Sealing is randomized and needs the secret, so publishing cannot do it. The sealed values come from a committed file instead.
    private static void WarnOfUnsealed(ChartOutput output, SealedSettings settings, Dictionary<string, IReadOnlyDictionary<string, string?>> seeds)
    {
        string[] layers =
        [
            .. from service in output.Cluster.Services
               where service.Resource.Name == settings.Service
               from environment in service.OwnEnvironments
               select service.Keys.Layer($"{service.Keys.SettingsName}@{environment}")[0],
            settings.Prefix,
        ];
        string[] missing = [.. settings.Names.Where(name => !layers.Any(layer => EtcdSealingKey.IsSealed(seeds.GetValueOrDefault(layer)?.GetValueOrDefault(name))))];
        if (missing.Length > 0)
        {
            output.Warnings.Add($"'{settings.Service}' will lack {string.Join(", ", missing)}, because parameters are sealed only in a local run. "
                + $"Seal the values into a file with 'etcdctl config seal', and seed that with WithSettings(FILE, \"{layers[0]}\").");
        }
    }
}
