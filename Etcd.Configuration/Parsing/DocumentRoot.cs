namespace Etcd.Configuration.Parsing;

/// <summary>What the outermost value of a document may be.</summary>
internal enum DocumentRoot
{
    /// <summary>Anything: the value of one setting may be a number as well as an object.</summary>
    Any,

    /// <summary>An object or a list: the document has a name, below which its settings are.</summary>
    Collection,

    /// <summary>An object: only its properties have names.</summary>
    Object,
}
