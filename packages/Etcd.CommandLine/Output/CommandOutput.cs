namespace Etcd.CommandLine.Output;

/// <summary>A command's output, with one writer per format. A format whose writer is null is refused, as in etcd's tools.</summary>
public sealed class CommandOutput
{
    /// <summary>Writes human-readable lines.</summary>
    public Action<ByteOutput>? Simple { get; init; }

    /// <summary>Writes a line for each field: <c>"Revision" : 7</c>.</summary>
    public Action<ByteOutput>? Fields { get; init; }

    /// <summary>Writes a value, without the end of the line.</summary>
    public Action<GoJson>? Json { get; init; }

    /// <summary>Writes the raw protobuf message.</summary>
    public Action<ByteOutput>? Protobuf { get; init; }

    /// <summary>Makes a table.</summary>
    public Func<TextTable>? Table { get; init; }

    /// <summary>Writes the output in one format.</summary>
    /// <param name="format">One of the formats of <c>--write-out</c>.</param>
    /// <param name="output">Standard output.</param>
    /// <exception cref="CommandFailedException">This command does not support the format.</exception>
    public void Write(string format, ByteOutput output)
    {
        Action<ByteOutput>? write = format switch
        {
            "simple" => Simple,
            "fields" => Fields,
            "json" when Json is not null => WriteJson,
            "protobuf" => Protobuf,
            "table" when Table is not null => o => o.Write(Table().ToString()),
            _ => null,
        };
        if (write is null)
            throw new CommandFailedException(ExitCodes.BadFeature, $"{format} not supported as output format");

        write(output);
        output.Flush();
    }

    private void WriteJson(ByteOutput output)
    {
        Json!(new GoJson(output));
        output.WriteLine();
    }
}
