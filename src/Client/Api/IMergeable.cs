namespace AkkaKv;

/// <summary>
/// Defines how two concurrent values are merged. The merge must be commutative, associative and idempotent, like a set union or the maximum
/// of two numbers.
/// </summary>
/// <remarks>Updates of a mergeable type remain available while most of an ordinary key's replicas are down.</remarks>
/// <typeparam name="T">The type itself.</typeparam>
public interface IMergeable<T>
{
    /// <summary>Merges this value with a concurrent one, without modifying either.</summary>
    T Merge(T other);
}
