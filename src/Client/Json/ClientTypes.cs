namespace AkkaKv.Protocol;

/// <summary>The types that an application passes as a value only by mistake: the client's own results and options, and tasks.</summary>
internal static class ClientTypes
{
    /// <summary>True for a public class of the client, a request or a reply.</summary>
    public static bool Contains(Type type)
    {
        var isOwn = type.Assembly == typeof(ClientTypes).Assembly || type.Assembly == typeof(Found).Assembly || IsActorMessage(type);
        return isOwn && type is { IsPublic: true, IsClass: true, IsArray: false };
    }

    /// <summary>True for a result that wraps a value, such as <see cref="AkkaKvEntry{T}"/>. None of them can be deserialized.</summary>
    public static bool IsWrapper(Type type) => type.IsGenericType && type.Assembly == typeof(ClientTypes).Assembly && Contains(type);

    /// <summary>True for a typed request or reply of the client actor, whose assembly depends on this one.</summary>
    public static bool IsActorMessage(Type type) => type.Namespace == "AkkaKv.Hosting";

    public static bool IsTask(Type type) => typeof(Task).IsAssignableFrom(type) || type == typeof(ValueTask)
        || (type.IsGenericType && type.GetGenericTypeDefinition() == typeof(ValueTask<>));
}
