using System.Security.Cryptography.X509Certificates;
using AkkaKv.Node;
using AkkaKv.Testing;
using k8s;
using k8s.Models;

namespace AkkaKv.Deployment.Tests;

/// <summary>Checks the objects that the Helm chart renders. No API server is involved.</summary>
public sealed class ChartTests : IDisposable
{
    private const string Plaintext = "tls.enabled=false,users.enabled=false,secrets.generate=false";

    private readonly ManifestFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [ProgramTheory("helm", "kustomize")]
    [InlineData("../../components/users", "users.enabled=true")]
    [InlineData("../../components/anonymous", "users.enabled=false")]
    [InlineData(ManifestFolder.Open, Plaintext)]
    public async Task Chart_should_render_the_same_objects_as_kustomize(string access, string values)
    {
        var components = $"components: [{access}, ../../components/redis, ../../components/autoscale, ../../components/small]\n";
        var expected = await _folder.BuildAsync(_folder.Overlay("ours", $"resources: [../../base, ../../backup]\n{components}"));

        var actual = await RenderAsync(
            "akkakv", "backup.enabled=true,redis.enabled=true,autoscale.enabled=true,autoscale.withoutZones=true,small=true",
            "secrets.generate=false,guard.enabled=false", values);

        Assert.Equal(Describe(expected), Describe(actual));

        // Ignores what only a release has, the order of variables and mounts, and the default name of the StatefulSet.
        static List<string> Describe(Manifests made) =>
        [
            .. made.All.Cast<IKubernetesObject<V1ObjectMeta>>()
                .SelectMany(one => KubernetesYaml.Serialize(one).Split('\n').Select(line => $"{one.Kind}: {line.Trim(' ', '-')}"))
                .Where(line => !line.Contains("app.kubernetes.io/instance", StringComparison.Ordinal))
                .Where(line => !line.Contains("helm.sh/", StringComparison.Ordinal))
                .Where(line => !line.Contains("argocd.argoproj.io/", StringComparison.Ordinal))
                .Where(line => line is not ("StatefulSet: annotations:" or "StatefulSet: akkakv/ordered-rollout: \"true\""))
                .Except(["StatefulSet: name: AKKAKV__AUTOSCALE__KUBERNETES__STATEFUL_SET", "StatefulSet: value: akkakv"])
                .Order(StringComparer.Ordinal),
        ];
    }

    [ProgramFact("helm")]
    public async Task Two_releases_should_share_no_object_and_select_only_their_own_pods()
    {
        var shop = await RenderAsync("shop", "backup.enabled=true,secrets.generate=true");
        var mail = await RenderAsync("mail", "backup.enabled=true,secrets.generate=true");

        Assert.Empty(NamesOf(shop).Intersect(NamesOf(mail)));
        var policy = shop.All.OfType<V1NetworkPolicy>().Single().Spec;
        var selectors = shop.All.OfType<V1Service>().Select(service => service.Spec.Selector)
            .Concat(shop.All.OfType<V1ValidatingAdmissionPolicy>().Select(guard => guard.Spec.MatchConstraints.ObjectSelector.MatchLabels))
            .Append(shop.Set.Spec.Selector.MatchLabels)
            .Append(shop.All.OfType<V1PodDisruptionBudget>().Single().Spec.Selector.MatchLabels)
            .Append(policy.PodSelector.MatchLabels)
            .Append(policy.Ingress[0].FromProperty[0].PodSelector.MatchLabels);
        Assert.All(selectors, selector =>
        {
            Assert.All(selector, label => Assert.Contains(label, shop.Template.Metadata.Labels));
            Assert.Contains(selector, label => !mail.Template.Metadata.Labels.Contains(label));
        });

        static IEnumerable<string> NamesOf(Manifests made) =>
            made.All.Cast<IKubernetesObject<V1ObjectMeta>>().Select(one => $"{one.Kind}/{one.Name()}");
    }

    [ProgramFact("helm")]
    public async Task Zones_should_be_racks_that_the_autoscaler_may_scale()
    {
        var made = await RenderAsync(
            "shop", Plaintext, "zones={b,c,a},autoscale.enabled=true,autoscale.most=12,clusterDomain=example.test",
            @"settings.storage\.memtable-bytes=16777216,settings.autoscale.cpu-percent.high=60,storage.size=50Gi");

        var sets = made.All.OfType<V1StatefulSet>().ToList();
        var nodes = sets.ConvertAll(set => new Manifests([set]).SettingsOf());
        string[] names = ["shop-akkakv-a", "shop-akkakv-b", "shop-akkakv-c"];
        Assert.Equal(names, sets.Select(set => set.Name()));
        Assert.Equal(["a", "b", "c"], nodes.Select(node => node.Rack));
        Assert.Equal(["a", "b", "c"], sets.Select(set => set.Spec.Template.Spec.NodeSelector["topology.kubernetes.io/zone"]));
        Assert.Equal("shop-akkakv-a-0.shop-akkakv-nodes.akkakv.svc.example.test", nodes[0].PublicHost);
        Assert.All(nodes, node => Assert.Equal(nodes.Select(seed => $"{seed.PublicHost}:4053"), node.Cluster.SeedNodes.Take(3)));
        Assert.All(nodes, node => Assert.Equal(string.Join(',', names), node.Autoscale.Kubernetes!.StatefulSet));
        Assert.Equal(12, nodes[0].Autoscale.Most);
        Assert.All(made.All.OfType<V1Role>().Single().Rules, rule => Assert.Equal(names, rule.ResourceNames));
        Assert.All(sets, set => Assert.Null(set.Spec.Replicas));
        Assert.Equal(16777216, nodes[0].MemtableBytes);
        var variables = sets[0].Spec.Template.Spec.Containers[0].Env;
        Assert.Contains(variables, one => one is { Name: "AKKAKV__AUTOSCALE__CPU_PERCENT__HIGH", Value: "60" });
        Assert.Equal("50Gi", sets[0].Spec.VolumeClaimTemplates[0].Spec.Resources.Requests["storage"].ToString());
    }

    [ProgramFact("helm")]
    public async Task Adding_zones_without_an_api_server_should_keep_and_join_the_existing_cluster()
    {
        var before = await RenderAsync("shop", Plaintext);
        var after = await RenderAsync("shop", Plaintext, "zones={a,b,c}");

        Assert.Equal("Prune=false", before.Set.GetAnnotation("argocd.argoproj.io/sync-options"));
        Assert.All(after.All.OfType<V1StatefulSet>(), set => Assert.Subset(SeedsOf(set), SeedsOf(before.Set)));

        static HashSet<string> SeedsOf(V1StatefulSet set) =>
            [.. set.Spec.Template.Spec.Containers[0].Env.Single(one => one.Name == "AKKAKV__CLUSTER__SEED_NODES").Value.Split(',')];
    }

    [ProgramFact("helm")]
    public async Task Generated_certificate_should_name_the_services_of_its_release()
    {
        var made = await RenderAsync("shop", "secrets.generate=true");
        var secret = made.All.OfType<V1Secret>().Single(secret => secret.Name() == "shop-akkakv-tls");

        using var certificate = X509Certificate2.CreateFromPem(secret.StringData["tls.crt"], secret.StringData["tls.key"]);

        string[] hosts = ["shop-akkakv.akkakv.svc", "shop-akkakv-7.shop-akkakv-nodes.akkakv.svc.cluster.local", "localhost"];
        Assert.All(hosts, host => Assert.True(certificate.MatchesHostname(host), host));
    }

    [ProgramFact("helm")]
    public async Task Operator_objects_should_replace_the_generated_certificate_and_contain_the_alerts()
    {
        var (exitCode, output, error) = await TemplateAsync(
            "shop", "secrets.generate=true,tls.certManager.enabled=true,monitoring.podMonitor=true,monitoring.prometheusRule=true");

        Assert.True(exitCode == 0, error);
        string[] expected = ["kind: Certificate", "secretName: shop-akkakv-tls", "kind: PodMonitor", "alert: AkkaKvAutoscalerBlocked"];
        Assert.All(expected, text => Assert.Contains(text, output, StringComparison.Ordinal));
        Assert.DoesNotContain("BEGIN CERTIFICATE", output, StringComparison.Ordinal);
    }

    [ProgramFact("helm")]
    public async Task Rendering_without_an_api_server_should_generate_no_secrets()
    {
        var (exitCode, output, error) = await TemplateAsync("shop");

        Assert.True(exitCode == 0, error);
        Assert.DoesNotContain("kind: Secret", output, StringComparison.Ordinal);
        Assert.Contains("No secrets were generated", output, StringComparison.Ordinal);
    }

    [ProgramTheory("helm")]
    [InlineData("image: { tag: 20270104 }", "image: akkakv:20270104\n")]
    [InlineData("image: { tag: 0 }", "image: akkakv:0\n")]
    [InlineData("zones: [20270104, 2, '3']", "topology.kubernetes.io/zone: \"20270104\"\n")]
    [InlineData("{ settings: { memory: 4294967296 }, resources: { limits: { memory: 8Gi } } }", "value: \"4294967296\"\n")]
    [InlineData("monitoring: { podMonitor: true, labels: { build: 20270104 } }", "\"build\":\"20270104\"")]
    [InlineData("users: { job: { spec: { template: { spec: { securityContext: { fsGroup: 1000680000 } } } } } }", "fsGroup: 1000680000\n")]
    public async Task Number_in_a_values_file_should_keep_its_digits(string values, string expected)
    {
        var (exitCode, output, error) = await TemplateFileAsync(values);

        Assert.True(exitCode == 0, error);
        Assert.Contains(expected, output, StringComparison.Ordinal);
        Assert.DoesNotMatch(@"\de\+\d", output);
    }

    [ProgramFact("helm")]
    public async Task Declarations_should_reach_the_nodes_unchanged()
    {
        var (exitCode, output, error) = await TemplateFileAsync("""
            secrets: { generate: false }
            declarations: ["rule a,b/ strong", "index i '$(POD_NAME) x' $.user"]
            """);

        Assert.True(exitCode == 0, error);
        var variable = Manifests.Parse(output).Container.Env.Single(each => each.Name == "AKKAKV__CLUSTER__DECLARATIONS");
        Assert.Equal("""["rule a,b/ strong","index i '$$(POD_NAME) x' $$.user"]""", variable.Value);
        var environment = new Dictionary<string, string> { [variable.Name] = variable.Value.Replace("$$", "$", StringComparison.Ordinal) };
        environment["AKKAKV__NODE__NAME"] = "n1";
        var settings = NodeSettings.FromFile(Path.Combine(Files.Root, "hocon", "akkakv.conf"), environment: environment);
        Assert.Equal("a,b/"u8, Assert.Single(settings.Cluster.ConflictRules).Prefix.AsSpan());
        Assert.NotEqual(0, (await TemplateFileAsync("declarations: [lock/ strong]")).ExitCode);
    }

    /// <summary>An abbreviated commit hash can look like a number with an exponent.</summary>
    [ProgramFact("helm")]
    public async Task Number_whose_digits_are_lost_should_be_rejected()
    {
        var (exitCode, _, error) = await TemplateFileAsync("image: { tag: 1234e56 }");

        Assert.NotEqual(0, exitCode);
        Assert.Contains("Put it in quotes", error, StringComparison.Ordinal);
    }

    [ProgramFact("helm")]
    public async Task Users_job_should_accept_a_patch_that_removes_its_user()
    {
        var (exitCode, output, error) = await TemplateFileAsync("""
            secrets: { generate: false }
            users: { job: { spec: { template: { spec: { securityContext: { runAsUser: null }, tolerations: [{ operator: Exists }] } } } } }
            """);

        Assert.True(exitCode == 0, error);
        var pod = Manifests.Parse(output).All.OfType<V1Job>().Single().Spec.Template.Spec;
        Assert.Null(pod.SecurityContext.RunAsUser);
        Assert.True(pod.SecurityContext.RunAsNonRoot);
        Assert.Single(pod.Tolerations);
    }

    [ProgramTheory("helm")]
    [InlineData("autoscale.enabled=true", "Set zones, or autoscale.withoutZones=true")]
    [InlineData("zones={a,b}", "three or more different zones")]
    [InlineData("zones={a,b,c,c}", "three or more different zones")]
    [InlineData("tls.enabled=false", "Users need TLS")]
    [InlineData("users.enabled=null", "users.enabled must be true or false")]
    [InlineData("users.enabled=false,tls.enabled=null", "tls.enabled must be true or false")]
    [InlineData("autoscale.enable=true", "'enable' not allowed")]
    [InlineData("replicas=5", "'replicas' not allowed")]
    [InlineData("autoscale.least=9,autoscale.most=3", "must not exceed")]
    [InlineData("autoscale.least=1", "/autoscale/least")]
    [InlineData("zones=a", "want array")]
    [InlineData("zones={A_1,A_2,A_3}", "only lowercase letters")]
    [InlineData("storage.size=20GB", "such as 20Gi")]
    [InlineData("image.repository=example.test:5000/akkakv:1", "Set image.tag instead")]
    public async Task Unsafe_or_mistaken_values_should_be_rejected(string values, string message)
    {
        var (exitCode, _, error) = await TemplateAsync("shop", values);

        Assert.NotEqual(0, exitCode);
        Assert.Contains(message, error, StringComparison.Ordinal);
    }

    private Task<(int ExitCode, string Output, string Error)> TemplateAsync(string release, params string[] values) => Command.TryRunAsync(
        Chart.Helm(_folder["no-config"], ["template", release, Chart.Folder, "-n", "akkakv", .. values.Select(each => $"--set={each}")]));

    private Task<(int ExitCode, string Output, string Error)> TemplateFileAsync(string values) =>
        Command.TryRunAsync(Chart.Helm(_folder["no-config"], ["template", "shop", Chart.Folder, "--values=-"]), values);

    private async Task<Manifests> RenderAsync(string release, params string[] values)
    {
        var (exitCode, output, error) = await TemplateAsync(release, values);
        Assert.True(exitCode == 0, error);
        return Manifests.Parse(output);
    }
}
