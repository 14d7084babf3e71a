using System.Diagnostics;
using System.Reflection;
using System.Text.Json;
using System.Text.RegularExpressions;

namespace AkkaKv.Protocol;

/// <summary>The types whose objects belong to a running process and are not data: callbacks, locks, tasks, handles and the like.</summary>
internal static class RuntimeTypes
{
    private static readonly Type[] BaseTypes =
    [
        typeof(Delegate), typeof(MemberInfo), typeof(Assembly), typeof(Exception), typeof(nint), typeof(nuint), typeof(Stream),
        typeof(TextReader), typeof(TextWriter), typeof(Random), typeof(Regex), typeof(Stopwatch), typeof(TimeProvider),
        typeof(WeakReference), typeof(JsonSerializerOptions),
    ];

    /// <summary>True for such a type, and for a library collection of it.</summary>
    public static bool Contains(Type type)
    {
        if (BaseTypes.Any(known => known.IsAssignableFrom(type))) return true;
        if (type.IsArray || Nullable.GetUnderlyingType(type) is not null)
            return Contains(type.GetElementType() ?? type.GenericTypeArguments[0]);
        if (IsIn(type, "System.Collections")) return type.GenericTypeArguments is [.., var element] && Contains(element);
        var definition = type.IsGenericType ? type.GetGenericTypeDefinition() : type;
        return definition == typeof(Lazy<>) || definition == typeof(WeakReference<>) || IsIn(type, "System.Threading")
            || (typeof(IDisposable).IsAssignableFrom(type)
                && (IsIn(type, "System.Net") || IsIn(type, "System.Timers") || IsIn(type, "System.Diagnostics")
                    || IsIn(type, "System.Security") || IsIn(type, "Microsoft")));
    }

    private static bool IsIn(Type type, string name) => $"{type.Namespace}.".StartsWith($"{name}.", StringComparison.Ordinal);
}
