using System.Data.Common;

namespace Aspire.Hosting.Publish;

/// <summary>
/// Deployment tools substitute the password into the connection string as plain text, so it cannot be quoted. The key RawPassword takes any
/// text, but earlier clients reject it.
/// </summary>
internal static class PublishedPassword
{
    /// <summary>Whether the value is known by now, and would not survive as an unquoted value. Never waits for a prompt.</summary>
    public static bool NeedsRawForm(ParameterResource password) =>
        ReadAsync(password) is { IsCompletedSuccessfully: true } read && read.Result is { Length: > 0 } value && !SurvivesUnquoted(value);

    private static async Task<string?> ReadAsync(ParameterResource password)
    {
        try
        {
            return await password.GetValueAsync(CancellationToken.None);
        }
        catch (DistributedApplicationException)
        {
            // The deployment supplies the value.
            return null;
        }
    }

    private static bool SurvivesUnquoted(string value)
    {
        try
        {
            var pairs = new DbConnectionStringBuilder { ConnectionString = $"Password={value}" };
            return pairs.TryGetValue("Password", out object? parsed) && parsed is string text && text == value;
        }
        catch (ArgumentException)
        {
            return false;
        }
    }
}
