// MSBuild compiles this file against .NET Standard 2.0: see Notices.targets.
using System;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using System.Text;
using System.Text.RegularExpressions;
using System.Xml.Linq;
using Microsoft.Build.Framework;

/// <summary>
/// Writes the copyright, license and notices of every NuGet package that a program has a file from. It reads only the restored packages.
/// If a license is unknown, it fails and writes nothing.
/// </summary>
public sealed class WriteNotices : Microsoft.Build.Utilities.Task
{
    private static readonly Regex LegalFile = new Regex(
        @"^(licen[cs]e|copying|notice|third[-_ ]?party[-_ ]?notice)s?(\.txt|\.md)?$", RegexOptions.IgnoreCase | RegexOptions.CultureInvariant);

    [Required]
    public string Program { get; set; }

    /// <summary>Everything that goes into the program. Files outside of packages are ours.</summary>
    public string[] Files { get; set; } = new string[0];

    /// <summary>The libraries that no project of ours builds. Each must be from a package.</summary>
    public string[] Libraries { get; set; } = new string[0];

    /// <summary>A directory with the text of each accepted license, named by its SPDX identifier.</summary>
    [Required]
    public string Licenses { get; set; }

    [Required]
    public string To { get; set; }

    public override bool Execute()
    {
        foreach (string library in Libraries.Where(file => FindPackage(file) == null))
            Log.LogError($"The license of {library} is unknown, because it is not from a NuGet package.");

        List<Package> packages = Files.Select(FindPackage).Where(directory => directory != null).Distinct().Select(Read)
            .OrderBy(package => package.Name, StringComparer.OrdinalIgnoreCase).ToList();
        if (Log.HasLoggedErrors)
            return false;

        File.WriteAllText(To, Format(packages));
        return true;
    }

    // NuGet writes that file into the root of each package that it extracts.
    private static string FindPackage(string file)
    {
        string directory = Path.GetDirectoryName(file);
        while (directory != null && !File.Exists(Path.Combine(directory, ".nupkg.metadata")))
            directory = Path.GetDirectoryName(directory);
        return directory;
    }

    private Package Read(string directory)
    {
        XElement metadata = Child(XDocument.Load(Directory.GetFiles(directory, "*.nuspec").Single()).Root, "metadata");
        string Field(string name) => Child(metadata, name)?.Value.Trim() is { Length: > 0 } value ? value : null;

        var package = new Package
        {
            Name = $"{Field("id")} {Field("version")}",
            Url = Field("projectUrl"),
            Copyright = WithCopyrightSign(Field("copyright") ?? Field("authors")),
            License = Field("license"),
        };
        string standard = Directory.GetFiles(Licenses).FirstOrDefault(file => Path.GetFileNameWithoutExtension(file) == package.License);
        if (standard == null)
        {
            Log.LogError(
                $"The license of {package.Name} is unknown: it declares '{package.License ?? Field("licenseUrl") ?? "nothing"}'. " +
                $"If that is an SPDX identifier and the license allows distribution, add its text to {Licenses}.");
            return package;
        }

        package.Texts.Add(ReadText(standard));
        package.Texts.AddRange(Directory.GetFiles(directory, "*", SearchOption.AllDirectories)
            .Where(file => LegalFile.IsMatch(Path.GetFileName(file))).OrderBy(file => file, StringComparer.Ordinal).Select(ReadText));
        return package;
    }

    // Dozens of packages have the same text, of up to 100 kB, so each is written once and has a number.
    private string Format(List<Package> packages)
    {
        List<string> texts = packages.Select(package => package.Texts[0]).Concat(packages.SelectMany(package => package.Texts)).Distinct().ToList();
        var output = new StringBuilder($"Third-party notices for {Program}\n\n");
        output.Append("This program contains the packages below. Each names the numbered texts that apply to it, which follow the list.\n");
        foreach (Package package in packages)
        {
            output.Append($"\n{package.Name}\n  {package.Copyright}\n");
            if (package.Url != null)
                output.Append($"  {package.Url}\n");
            output.Append($"  License: {package.License}\n");
            output.Append($"  Texts: {string.Join(", ", package.Texts.Distinct().Select(text => texts.IndexOf(text) + 1))}\n");
        }

        for (int i = 0; i < texts.Count; i++)
            output.Append($"\n{new string('=', 36)} Text {i + 1} {new string('=', 36)}\n\n{texts[i]}\n");
        return output.ToString();
    }

    private static string WithCopyrightSign(string holder) =>
        Regex.IsMatch(holder, @"copyright|\u00a9", RegexOptions.IgnoreCase | RegexOptions.CultureInvariant) ? holder : $"Copyright (c) {holder}";

    private static string ReadText(string file) => File.ReadAllText(file).Replace("\r\n", "\n").Trim('\n');

    private static XElement Child(XElement parent, string name) => parent.Elements().FirstOrDefault(child => child.Name.LocalName == name);

    private sealed class Package
    {
        public string Name { get; set; }

        public string Url { get; set; }

        public string Copyright { get; set; }

        public string License { get; set; }

        /// <summary>The standard text of the license, then the package's own files.</summary>
        public List<string> Texts { get; } = new List<string>();
    }
}
