namespace AkkaKv.Node;

/// <summary>The settings of <c>cjson</c>. Unlike in Redis, a change lasts only until the script ends.</summary>
internal sealed class JsonOptions
{
    public const int DepthLimit = 1000;

    public int EncodeDepth { get; set; } = DepthLimit;

    public int DecodeDepth { get; set; } = DepthLimit;

    public int Precision { get; set; } = 14;

    public bool EncodesInvalidNumbers { get; set; }

    public bool EncodesSparseArrays { get; set; }

    /// <summary>Whether decoded arrays get a metatable that makes them encode as arrays even when they are empty.</summary>
    public bool MarksArrays { get; set; }
}
