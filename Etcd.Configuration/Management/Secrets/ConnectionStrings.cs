using System.Text;
using System.Text.RegularExpressions;

namespace Etcd.Configuration.Management;

/// <summary>
/// Finds the credentials in a connection string. Every part must be known, because an unknown one may be a credential, or the
/// rest of a password that contains a separator. That is also why <c>DbConnectionStringBuilder</c>, which accepts any keyword,
/// is not suitable.
/// </summary>
/// <example>
/// <code language="text">
/// Host=db;Username=app;Password="a;b"       host=db user=app password=x
/// cache:6379,password=x,ssl=true            postgres://app:x@db:5432/shop?sslmode=require
/// </code>
/// </example>
internal static partial class ConnectionStrings
{
    private const int CharsMax = 4096;
    private const RegexOptions AnyCase = RegexOptions.IgnoreCase | RegexOptions.CultureInvariant | RegexOptions.ExplicitCapture;
    private const string Quoted = """ *"([^"\\]|"")*"| *'([^'\\]|'')*'| *\{([^}]|\}\})*\}|(?! *["'{])""";
    private const string Host = @"([\w.-]+|\[[0-9a-f:]+\])(:[0-9]{1,5})?";

    [GeneratedRegex($@"\A(?> *(?<name>[a-z][\w .]*)=(?<value>{Quoted}[^;\r\n]*) *(;+ *|\z))+\z", AnyCase)]
    private static partial Regex Semicolons { get; }

    [GeneratedRegex($@"\A(?>(?<name>\w+)=(?<value>{Quoted}[^\s;\\]+)( +|\z))+\z", AnyCase)]
    private static partial Regex Spaces { get; }

    [GeneratedRegex($@"\A(?=.*=|[^,]*:[0-9]{{4}}(,|\z))(?>(?<host>{Host})(, *|\z))+(?>(?<name>\w+)=(?<value>[^,\r\n]*)(, *|\z))*\z", AnyCase)]
    private static partial Regex Redis { get; }

    // A user name alone may be a token. With HTTP, so may one with a password, and the path.
    [GeneratedRegex(
        @"\A((jdbc:)?(postgres(ql)?|mysql|mariadb|sqlserver|mongodb(\+srv)?|rediss?|amqps?|nats|mqtts?|smtps?|clickhouse)://"
            + $@"(([\w.%-]*:)?(?<secret>[^\s/@]+)@)?(?<host>{Host})(,{Host})*(/[\w.%-]*)?(\?(?>(?<name>\w+)=(?<value>[^&\s@]*)(&|\z))+)?"
            + $@"|https?://((?<secret>[^\s/@]+)@)?(?<host>{Host})(,https?://{Host})*/?)\z",
        AnyCase)]
    private static partial Regex Url { get; }

    // Keywords are matched without their spaces, dots and underscores.
    [GeneratedRegex(
        @"\A(host(name)?|server|datasource|addr(ess)?|(account|blob|queue|table|file|ingestion|live)?endpoints?|accountname|bootstrapservers)\z", AnyCase)]
    private static partial Regex Address { get; }

    [GeneratedRegex(
        @"\A((ssl|sasl|certificate|proxy)?password|pwd|(account|sharedaccess|access|api|instrumentation)?key|sharedaccesssignature"
            + @"|(client)?secret|(access)?token)\z",
        AnyCase)]
    private static partial Regex Credential { get; }

    [GeneratedRegex(
        @"\A(port|(default)?database|dbname|initialcatalog|searchpath|virtualhost|entitypath|replicaset|user(name|id)?|uid|(client|application)?id"
            + @"|(app|application|service|sharedaccesskey)?name|applicationintent|driver|provider|mode|cache|version|charset|encoding|timezone"
            + @"|ssl(mode|host|protocols|rootcert)?|tls|encrypt|trustservercertificate|rootcertificate|(ca|cert|key|password|token)file"
            + @"|integratedsecurity|trustedconnection|persistsecurityinfo|authentication|authsource|authmechanism|channelbinding"
            + @"|pooling|m(in|ax)(imum)?poolsize|(connect|connection|command|defaultcommand|default|a?sync|socket|serverselection)?timeout(ms)?"
            + @"|connection(idle)?lifetime|keepalive|heartbeat|connectretry(count|interval)?|abortconnect|allowadmin|enlist|multiplexing"
            + @"|multipleactiveresultsets|multisubnetfailover|includeerrordetail|targetsessionattr(ibute)?s|loadbalancehosts|maxautoprepare"
            + @"|allowuservariables|retrywrites|readpreference|directconnection|w|defaultendpointsprotocol|endpointsuffix|transporttype)\z",
        AnyCase)]
    private static partial Regex Option { get; }

    // No assignment, query or user:password@ fits.
    [GeneratedRegex("""\A([\w .,:/\\(){}\[\]"'+-]*|[\w.-]+@[\w.-]+)\z""", AnyCase)]
    private static partial Regex Plain { get; }

    /// <summary>The text with a mask for each credential; null unless it is certainly a connection string.</summary>
    public static string? Mask(string text, string mask) => CredentialsIn(text)?.OrderByDescending(static found => found.Index)
        .Aggregate(new StringBuilder(text), (masked, found) => masked.Remove(found.Index, found.Length).Insert(found.Index, mask)).ToString();

    /// <summary>Whether both texts are connection strings with credentials, and those differ.</summary>
    public static bool DifferInCredentials(string one, string other) => CredentialsIn(one) is [_, ..] first && CredentialsIn(other) is [_, ..] second
        && !first.Select(static found => found.Value).SequenceEqual(second.Select(static found => found.Value));

    /// <summary>The credentials without their quotes; none unless it is certainly a connection string.</summary>
    public static IEnumerable<string> CredentialsOf(string text) =>
        (CredentialsIn(text) ?? []).Select(static found => found.Value.Trim(' ', '"', '\'', '{', '}'));

    private static List<Capture>? CredentialsIn(string text) => text.Length > CharsMax ? null
        : CredentialsIn(Url.Match(text)) ?? CredentialsIn(Semicolons.Match(text)) ?? CredentialsIn(Spaces.Match(text)) ?? CredentialsIn(Redis.Match(text));

    private static List<Capture>? CredentialsIn(Match match)
    {
        List<Capture> credentials = [.. match.Groups["secret"].Captures.AsEnumerable()];
        bool hasAddress = match.Groups["host"].Success;
        foreach ((Capture name, Capture value) in match.Groups["name"].Captures.Zip(match.Groups["value"].Captures))
        {
            string keyword = string.Concat(name.Value.Where(char.IsLetterOrDigit));
            hasAddress |= Address.IsMatch(keyword);
            if (Credential.IsMatch(keyword))
                credentials.Add(value);
            else if (!(Address.IsMatch(keyword) || Option.IsMatch(keyword)) || !Plain.IsMatch(value.Value) || SecretValues.AreIn(value.Value))
                return null;
        }

        return hasAddress && !match.Groups["host"].Captures.Any(static host => SecretValues.AreIn(host.Value)) ? credentials : null;
    }
}
