namespace AkkaKv.Protocol;

/// <summary>A field that a record's equality ignores, so that a reply equals the same reply to another request.</summary>
internal readonly record struct Annotation<T>(T? Value)
    where T : class
{
    public bool Equals(Annotation<T> other) => true;

    public override int GetHashCode() => 0;
}
