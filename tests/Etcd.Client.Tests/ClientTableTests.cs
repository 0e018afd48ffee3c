using System.Text.RegularExpressions;
using Etcd.TestKit;

namespace Etcd.Client.Tests;

/// <summary>Goal: docs/client.md, which says what to use for what, names public types and members that exist.</summary>
public sealed partial class ClientTableTests
{
    [Fact]
    public void Each_task_names_public_members_that_exist()
    {
        string table = File.ReadAllText(Path.Combine(Repository.Root, "docs", "client.md")).Split("| Task | Use |")[1];
        string[] rows = [.. table.Split('\n').Where(line => line.StartsWith("| ", StringComparison.Ordinal) && !line.Contains("| Use |", StringComparison.Ordinal))];
        string shipped = string.Concat(Directory.EnumerateFiles(Repository.Root, "PublicAPI.*.txt", new EnumerationOptions { RecurseSubdirectories = true, MaxRecursionDepth = 2 })
            .Select(File.ReadAllText));

        Assert.True(rows.Length > 20);
        Assert.All(rows, row =>
        {
            string[] names = [.. Quoted().Matches(row.Split('|')[2]).Select(match => match.Groups[1].Value)];
            Assert.NotEmpty(names);
            Assert.All(names, name => Assert.Matches($@"\.{Regex.Escape(name)}\b", shipped));
        });
    }

    [GeneratedRegex("`([^`]+)`")]
    private static partial Regex Quoted();
}
