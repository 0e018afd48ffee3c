using System.Globalization;
using System.Text;
using Aspire.Hosting.Users;
using Etcd.Client;
using Etcd.Configuration;

namespace Aspire.Hosting.Publish.Chart;

/// <summary>Translates a cluster into the chart's values. Services and teams keep their short declarations, which the chart expands.</summary>
internal sealed class ChartValues(ChartOutput output)
{
    // The chart has no value for "forever". This is the most that the server accepts.
    private const int RetentionDaysMax = 36_500;

    private static readonly string[] s_variablesWithFlags =
        ["ETCD_QUOTA_BACKEND_BYTES", "ETCD_AUTO_COMPACTION_MODE", "ETCD_AUTO_COMPACTION_RETENTION"];

    private readonly EtcdClusterResource _cluster = output.Cluster;
    private readonly ChartRelease _release = output.Release;

    public async Task<object> CreateAsync(DistributedApplicationExecutionContext execution)
    {
        (List<string> flags, SortedDictionary<string, object> variables) = await MemberSettingsAsync(execution);
        if (variables.Keys.Intersect(s_variablesWithFlags).FirstOrDefault() is { } shadowed)
            throw output.Refusal($"The chart sets the flag of {shadowed}, which overrides the variable. Use WithMemberArgs instead.");

        var users = new SortedDictionary<string, object>(StringComparer.Ordinal);
        var limits = new SortedDictionary<string, object>(StringComparer.Ordinal);
        foreach (ServiceUser user in _cluster.Users)
        {
            users[user.UserName] = Service(user);
            if (user.Limits is not null)
                limits[user.UserName] = Limits(user.UserName, user.Limits);
        }

        foreach (IGrouping<string, EtcdUserGroup> team in _cluster.PublishedSignOn?.Groups.AsEnumerable() ?? [])
            users[team.Key] = Team(team);

        return new
        {
            // The services' patches name the chart's objects, so these must not depend on how the release is named.
            FullnameOverride = _release.Name,
            Replicas = _cluster.Members.Count,
            _release.Image,
            // The chart refuses to cut an installation off only with a value that nobody has stated.
            Tls = _cluster.IsPublishedWithoutTls ? new { Client = new { Auto = false } }
                : _cluster.PublishedTls is { } tls ? new { Client = new { Auto = true, Plaintext = $"{tls.Plaintext}".ToLowerInvariant() } }
                : (object?)null,
            NetworkPolicy = new { Enabled = true },
            AutoCompaction = _cluster.AutoCompaction is var (mode, retention) ? new { mode, retention } : null,
            Archive = _cluster.Archive is { } archive ? Archive(archive, variables.Keys) : new { None = true },
            Users = users,
            UserLimits = limits.Count > 0 ? limits : null,
            Auth = Auth(_cluster.PublishedBrowser?.SignOn),
            Browser = _cluster.PublishedBrowser is { } browser ? Browser(browser) : null,
            ExtraArgs = flags.Count > 0 ? flags.ConvertAll(ChartOutput.Literal) : null,
            ExtraEnv = OrNull(variables.Select(variable => Variable(variable.Key, variable.Value))),
        };
    }

    private static T[]? OrNull<T>(IEnumerable<T> items) => items.Distinct().ToArray() is { Length: > 0 } all ? all : null;

    private static object Team(IEnumerable<EtcdUserGroup> groups) => new
    {
        Owns = OrNull(groups.SelectMany(static g => g.Owns)),
        Views = OrNull(groups.SelectMany(static g => g.Views)),
        EditSettings = OrNull(groups.SelectMany(static g => g.EditSettings).Select(PublishedSignOn.AsFolder)),
        Read = OrNull(groups.SelectMany(static g => g.Read)),
        ReadWrite = OrNull(groups.SelectMany(static g => g.ReadWrite)),
        Password = false,
    };

    private object Service(ServiceUser user)
    {
        DeclaredService[] declared = [.. _cluster.Services.Where(service => service.User == user)];
        DeclaredService? first = declared.FirstOrDefault();
        string[] own = [.. declared.SelectMany(static service => service.OwnEnvironments).Distinct()];
        // The chart protects an installation's locks only if the values state none.
        bool isMixed = declared.DistinctBy(static s => (s.Keys.Layer("")[0], s.Keys.SettingsName, s.Locks is null)).Skip(1).Any();
        if (first is not null && (own is not [{ Length: > 0 }] || isMixed))
        {
            throw output.Refusal($"In the chart, the user '{user.UserName}' has one service name, one settings prefix and one environment. "
                + "Give its services names of their own, set an environment as plain text, and pass locks to all of them or to none.");
        }

        var account = ServiceAccount.Of(user, output);
        // What the chart derives from the fields other than read and readWrite.
        HashSet<string> written = [.. declared.SelectMany(static service => service.Keys.ReadWrite(service.Locks))];
        HashSet<string> read = [.. declared.SelectMany(static service => service.Keys.Read.Concat(service.EnvironmentLayers))];
        return new
        {
            Service = first?.Keys.SettingsName,
            SettingsPrefix = first?.Keys.SettingsPrefix is "config/" ? null : first?.Keys.SettingsPrefix,
            OwnEnvironment = own.FirstOrDefault(),
            Environments = OrNull(own.Except(["Development", "Staging", "Production"])),
            Locks = first?.Locks is null ? null : declared.SelectMany(static s => s.Locks!).Distinct().ToArray(),
            Read = OrNull(Granted(EtcdPermissionType.Read).Except(read)),
            ReadWrite = OrNull(Granted(EtcdPermissionType.ReadWrite).Except(written)),
            account.Namespace,
            ServiceAccount = account.Name,
        };

        IEnumerable<string> Granted(EtcdPermissionType access) => user.Prefixes.Where(prefix => prefix.Value == access).Select(static p => p.Key);
    }

    private object Limits(string user, EtcdUserLimits limits) => new
    {
        WriteBytes = limits.WriteBytes is { } bytes
            ? Exact(bytes, 999_999_999, ("GiB", 1 << 30), ("MiB", 1 << 20), ("KiB", 1 << 10), ("MB", 1_000_000), ("B", 1)) is { } size
                && Exact(limits.WritePeriod.Ticks, 9999, ("h", TimeSpan.TicksPerHour), ("m", TimeSpan.TicksPerMinute), ("s", TimeSpan.TicksPerSecond))
                    is { } period
                ? $"{size}/{period}"
                : throw output.Refusal(
                    $"The chart cannot express the write limit of '{user}'. Round it to megabytes, and its period to minutes or hours.")
            : null,
        Requests = limits.RequestsPerSecond is { } requests ? string.Create(CultureInfo.InvariantCulture, $"{requests}/1s") : null,
        limits.Watches,
        limits.Leases,
        Mode = limits.ReportOnly ? "report" : null,
    };

    /// <summary>The amount in the first unit that divides it and leaves a count within the chart's schema; null if there is none.</summary>
    private static string? Exact(long amount, long countMax, params (string Name, long Size)[] units) => units
        .Where(unit => amount % unit.Size == 0 && amount / unit.Size <= countMax)
        .Select(unit => string.Create(CultureInfo.InvariantCulture, $"{amount / unit.Size}{unit.Name}"))
        .FirstOrDefault();

    private object Archive(ArchiveSettings archive, IEnumerable<string> variables)
    {
        string? claim = archive.IsS3 ? null : $"{_release.Name}-archive";
        if (claim is not null)
            output.Prerequisites.Add($"the ReadWriteMany claim {_release.Namespace}/{claim}, which replaces the directory of WithArchive.");

        // These are not written into the values, because an installation may get its credentials from a role.
        string[] missing = archive.IsS3 ? PublishChecks.MissingForS3(variables) : [];
        if (missing.Except(["AWS_REGION"]).Any())
        {
            output.Prerequisites.Add($"a Secret in {_release.Namespace} with AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, and set "
                + "archive.s3.existingSecret to its name in your own values. For an IAM role, set serviceAccount.annotations instead.");
        }

        if (missing.Contains("AWS_REGION"))
            output.Prerequisites.Add($"the bucket of {archive.Location}, and set archive.s3.region in your own values.");

        return new
        {
            S3 = archive.IsS3 ? new { Url = archive.Location, Endpoint = archive.S3Endpoint } : null,
            ExistingClaim = claim,
            RetentionDays = archive.RetentionDays == 0 ? RetentionDaysMax : archive.RetentionDays,
        };
    }

    private object Auth(EtcdSingleSignOn? signOn)
    {
        string? configMap = null;
        if (PublishedSignOn.CaOf(signOn) is { } ca)
        {
            configMap = $"{_release.Name}-issuer-ca";
            var data = new Dictionary<string, string> { ["ca.crt"] = Encoding.UTF8.GetString(Convert.FromBase64String(ca["base64:".Length..])) };
            output.Add("issuer-ca.yaml",
                ChartOutput.ToYaml(new { ApiVersion = "v1", Kind = "ConfigMap", Metadata = new { Name = configMap, _release.Namespace }, data }));
            output.Prerequisites.Add("the ConfigMap in issuer-ca.yaml.");
        }

        object? issuer = signOn is null ? null : new
        {
            Issuer = signOn.AccessTokenIssuer ?? signOn.Issuer,
            Audience = signOn.Audience ?? signOn.ClientId,
            signOn.NameClaim,
            Rules = signOn.Groups.Select(
                static g => new { Claims = new Dictionary<string, string> { [g.Claim] = g.Value }, User = g.UserName.ToLowerInvariant() }),
        };
        return new { Kubernetes = new { _release.Audience }, Issuers = issuer is null ? null : new[] { issuer }, IssuerCaConfigMap = configMap };
    }

    private object Browser(PublishedBrowser browser)
    {
        output.Warnings.Add("Only 'kubectl port-forward' reaches the browser, until your own values set browser.ingress and networkPolicy.browser.");
        if (browser.IsConfigured)
            output.Warnings.Add("The argument configure of PublishWithBrowser has no effect on the chart. Set browser in your own values.");

        string? secret = browser.SignOn?.ClientSecret is null ? null : $"{_release.Name}-login";
        if (secret is not null)
            output.Prerequisites.Add($"the Secret {_release.Namespace}/{secret}, with the browser's client secret in the key clientSecret.");

        return new
        {
            Enabled = true,
            Image = browser.Image is null ? null : ChartImage.Parse(browser.Image),
            Url = new Uri(browser.PublicUrl).GetLeftPart(UriPartial.Authority),
            Oidc = browser.SignOn is not { } signOn ? null : new
            {
                signOn.Issuer,
                signOn.ClientId,
                ExistingSecret = secret,
                Scopes = OrNull(signOn.Scopes),
                Parameters = signOn.Parameters.Count > 0 ? new SortedDictionary<string, string>(signOn.Parameters, StringComparer.Ordinal) : null,
                Token = signOn.Audience is null ? "id" : "access",
            },
        };
    }

    private object Variable(string name, object value)
    {
        if (value is string text)
            return new { Name = name, Value = ChartOutput.Literal(RequireNoSecret(name, text)) };

        if (value is not ParameterResource parameter)
            throw output.Refusal($"The chart cannot express the members' variable {name}. Use plain text or a parameter.");

        _cluster.UnusedParameters.Add(parameter);
        output.Prerequisites.Add($"the key {parameter.Name} in the Secret {_release.Namespace}/{_release.ParameterSecret}, for {name}.");
        return new { Name = name, ValueFrom = new { SecretKeyRef = new { Name = _release.ParameterSecret, Key = parameter.Name } } };
    }

    private string RequireNoSecret(string name, string value) =>
        value.Length > 0 && EtcdSecrets.LooksSecret(name, value) && !_cluster.PublishedInClear.Contains(name)
            ? throw output.Refusal($"The members' {name} looks like a secret, and would be published. Pass it as a parameter in a variable. "
                + $"If it is no secret, call PublishInClear(\"{name}\").")
            : value;

    /// <summary>The flags and variables that WithMemberArgs and ConfigureMembers have added.</summary>
    private async Task<(List<string>, SortedDictionary<string, object>)> MemberSettingsAsync(DistributedApplicationExecutionContext execution)
    {
        List<(List<object> Arguments, Dictionary<string, object> Variables)> all = [];
        SortedSet<string> others = new(StringComparer.Ordinal);
        foreach (EtcdMemberResource member in _cluster.Members)
        {
            all.Add(([], []));
            foreach (IResourceAnnotation annotation in member.Annotations.Except(member.OwnAnnotations).ToArray())
            {
                if (annotation is CommandLineArgsCallbackAnnotation arguments)
                    await arguments.Callback(new CommandLineArgsCallbackContext(all[^1].Arguments, member) { ExecutionContext = execution });
                else if (annotation is EnvironmentCallbackAnnotation variable)
                    await variable.Callback(new EnvironmentCallbackContext(execution, member, all[^1].Variables));
                else if (annotation is not ResourceRelationshipAnnotation)
                    others.Add(annotation.GetType().Name);
            }
        }

        if (all.Exists(one => !one.Arguments.SequenceEqual(all[0].Arguments) || !one.Variables.SequenceEqual(all[0].Variables)))
        {
            throw output.Refusal(
                "The chart gives all members the same arguments and variables. Use plain text or parameters that are equal for all.");
        }
        if (others.Count > 0)
        {
            output.Warnings.Add(
                $"The chart takes only arguments and variables from ConfigureMembers. Put this in your own values: {string.Join(", ", others)}.");
        }

        // The chart takes each flag with its value as one argument.
        List<string> flags = [];
        foreach (object argument in all[0].Arguments)
        {
            if (argument is string flag && flag.StartsWith("--", StringComparison.Ordinal))
                flags.Add(flag);
            else if (argument is string value && flags is [.., var last] && !last.Contains('=', StringComparison.Ordinal))
                flags[^1] = $"{last}={value}";
            else
                throw output.Refusal("The chart takes the members' arguments only as plain text, in the form --flag=value.");
        }

        foreach (string[] parts in flags.Select(static flag => flag.Split('=', 2)))
            RequireNoSecret(parts[0], parts.ElementAtOrDefault(1) ?? "");

        return (flags, new SortedDictionary<string, object>(all[0].Variables, StringComparer.Ordinal));
    }
}
