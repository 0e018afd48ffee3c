using Etcd.Server.Primitives;

namespace Etcd.Server.Hosting.Flags;

/// <content>Supports command lines for releases up to 0.2.0, which ignored credentials in some URLs.</content>
internal sealed partial class FlagSet<TOptions>
{
    /// <summary>Removes such credentials with a warning, instead of refusing the flag.</summary>
    private static string DropUrlCredentials(string value, string source, List<string> warnings)
    {
        string plain = Redaction.WithoutUserInfo(value);
        if (plain != value)
            warnings.Add($"the credentials in the URL of {source} are ignored; remove them");

        return plain;
    }
}
