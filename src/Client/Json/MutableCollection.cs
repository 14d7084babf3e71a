using System.Collections;
using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using System.Reflection;

namespace AkkaKv.Protocol;

/// <summary>Replaces the items of a collection whose type is known only at run time.</summary>
internal static class MutableCollection
{
    private static readonly ConcurrentDictionary<Type, Methods?> MethodsByType = new();

    /// <summary>True for a collection to which items can be added.</summary>
    public static bool Is([NotNullWhen(true)] object? value) => value is IEnumerable and not Array
        && MethodsByType.GetOrAdd(value.GetType(), Find) is { } methods && methods.IsReadOnly.Invoke(value, null) is false;

    /// <summary>Returns false if the collection does not accept all items, for example because its comparer equates two of them.</summary>
    public static bool TryFill(object collection, IEnumerable source)
    {
        var (methods, items) = (MethodsByType[collection.GetType()]!, ItemsOf(source));
        try
        {
            // Handlers of a change event often do not expect a reset.
            if (ItemsOf(collection).Length > 0) methods.Clear.Invoke(collection, null);
            foreach (var item in items) methods.Add.Invoke(collection, [item]);
        }
        catch (Exception e) when (e is TargetInvocationException or ArgumentException)
        {
            return false;
        }

        return ItemsOf(collection).Length == items.Length;
    }

    /// <summary>A copy of a collection's items.</summary>
    public static object?[] ItemsOf(object collection) => [.. ((IEnumerable)collection).Cast<object?>()];

    [UnconditionalSuppressMessage("Trimming", "IL2070", Justification = "The method refers to ICollection<T>, so it is not trimmed.")]
    private static Methods? Find(Type type)
    {
        var open = typeof(ICollection<>);
        if (type.GetInterfaces().FirstOrDefault(one => one.IsGenericType && one.GetGenericTypeDefinition() == open) is not { } closed)
            return null;
        return new Methods(
            Close(typeof(ICollection<>).GetMethod("get_IsReadOnly")), Close(typeof(ICollection<>).GetMethod("Clear")),
            Close(typeof(ICollection<>).GetMethod("Add")));

        MethodInfo Close(MethodInfo? method) => (MethodInfo)closed.GetMemberWithSameMetadataDefinitionAs(method!);
    }

    private sealed record Methods(MethodInfo IsReadOnly, MethodInfo Clear, MethodInfo Add);
}
