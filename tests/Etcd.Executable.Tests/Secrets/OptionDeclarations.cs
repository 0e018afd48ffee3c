using System.CommandLine;
using System.ComponentModel;
using System.Reflection;
using Etcd.CommandLine.Commands;
using Etcd.Server.Hosting.Flags;
using Etcd.Server.Primitives;
using Etcd.TestKit;

namespace Etcd.Executable.Tests.Secrets;

/// <summary>Every flag and option of the programs and libraries, read from the code that declares it.</summary>
internal static class OptionDeclarations
{
    /// <summary>The key browser in its own output folder, which has its pages' files.</summary>
    public static Assembly Browser { get; } = Assembly.LoadFrom(Path.Combine(Repository.OutputOf("packages/Etcd.Browser"), "Etcd.Browser.dll"));

    public static string BrowserProgram => Path.ChangeExtension(Browser.Location, OperatingSystem.IsWindows() ? "exe" : null);

    public static IEnumerable<Option> BrowserFlags => ((Command)Browser.CreateInstance("Etcd.Browser.BrowserCommand")!).Options;

    public static IEnumerable<Server.Hosting.Flags.Flag<ServerOptions>> ServerSecrets => ServerFlags.All.Where(static flag => flag.IsSecret);

    /// <summary>The libraries' public text properties that an application can set.</summary>
    public static IEnumerable<PropertyInfo> LibraryOptions =>
        from project in Directory.GetDirectories(Repository.Root).Concat(Directory.GetDirectories(Path.Combine(Repository.Root, "packages")))
        let library = Path.GetFileName(project)
        // That one has messages, not options.
        where File.Exists(Path.Combine(project, "PublicAPI.Unshipped.txt")) && library != "Etcd.Protocol"
        from type in Assembly.Load(library).ExportedTypes
        from property in type.GetProperties()
        where property.PropertyType == typeof(string) && property.SetMethod is { IsPublic: true }
        select property;

    public static bool IsSecret(PropertyInfo option) => option.GetCustomAttribute<PasswordPropertyTextAttribute>() is { Password: true };

    public static bool IsSecret(Option flag) => flag.ValueType.FullName == typeof(Secret).FullName;

    /// <summary>A command and all below it, each with the words that call it.</summary>
    public static IEnumerable<(string[] Words, ConsoleCommand Command)> Commands(ConsoleCommand command, params string[] words) =>
        command.Subcommands.SelectMany(below => Commands(below, [.. words, below.Name])).Prepend((words, command));
}
