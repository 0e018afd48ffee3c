using System.Globalization;

namespace Etcd.CommandLine.Output;

/// <summary>Writes the JSON log lines that etcd's tools print on stderr, apart from a command's output.</summary>
public static class ToolLog
{
    /// <summary>Writes a line.</summary>
    /// <param name="error">Standard error.</param>
    /// <param name="level">info, warn, error or fatal.</param>
    /// <param name="message">The message.</param>
    /// <param name="fields">Writes the additional fields.</param>
    /// <param name="logger">The logger's name; null for the program itself.</param>
    public static void Write(ByteOutput error, string level, string message, Action<GoJson> fields, string? logger = null)
    {
        // Calls that run at the same time may both fail.
        lock (error)
        {
            var json = new GoJson(error);
            json.Object(null, () =>
            {
                json.Text("level", level);
                json.Text("ts", DateTimeOffset.Now.ToString("yyyy-MM-dd'T'HH:mm:ss.ffffff", CultureInfo.InvariantCulture) + Offset());
                json.Text("logger", logger ?? "");
                json.Text("msg", message);
                fields(json);
            });
            error.WriteLine();
        }
    }

    internal static void WriteOfVariable(ByteOutput error, string level, string message, string variable) =>
        Write(error, level, message, json => json.Text("environment-variable", variable));

    private static string Offset()
    {
        TimeSpan offset = DateTimeOffset.Now.Offset;
        return offset == TimeSpan.Zero ? "Z" : (offset < TimeSpan.Zero ? "-" : "+") + offset.ToString("hhmm", CultureInfo.InvariantCulture);
    }
}
