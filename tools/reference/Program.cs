using Etcd.Reference;

if (args is not [string folder])
{
    Console.Error.WriteLine("usage: Etcd.Reference FOLDER");
    return 2;
}

Directory.CreateDirectory(folder);
File.WriteAllText(Path.Combine(folder, "flags.md"), FlagTables.Generate());
File.WriteAllText(Path.Combine(folder, "metrics.md"), await MetricTable.GenerateAsync());
File.WriteAllText(Path.Combine(folder, "options.md"), OptionTables.Generate());
return 0;
