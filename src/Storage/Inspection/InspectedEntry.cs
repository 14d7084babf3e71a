namespace AkkaKv.Storage;

/// <summary>A decoded element of a store file.</summary>
/// <param name="Offset">The element's byte offset in the file.</param>
/// <param name="Kind">
/// One of header, batch, put, delete, closed, sealed, cut, unused, edit, add-table, remove-table, footer, property, block or current.
/// </param>
/// <param name="Fields">Names and values: a <see cref="long"/>, a <see cref="ulong"/>, a <see cref="string"/>, or bytes.</param>
public sealed record InspectedEntry(long Offset, string Kind, IReadOnlyList<(string Name, object Value)> Fields);
