using k8s;
using k8s.Models;
using OrleansKv.Hosting.Options;
using OrleansKv.TestKit.Processes;

namespace OrleansKv.Silo.Tests.Deployment;

/// <summary>The chart in deploy/helm renders the manifests, which have tests of their own, with its values.</summary>
public sealed class HelmTests
{
    private static readonly string Chart = Path.Combine(Repository.Root, "deploy", "helm");

    [HelmFact]
    public async Task Its_values_change_the_manifests()
    {
        var all = await RenderAsync(
            "--namespace", "prod", "--set", "image=r.example/kv:2", "--set", "storage.size=5Gi",
            "--set", "storage.class=fast", "--set", "secret=mine", "--set", "options.ORLEANSKV_LOG__FORMAT=json");
        var nodes = all.OfType<V1StatefulSet>().Single().Spec;
        var node = nodes.Template.Spec.Containers.Single();
        Assert.Equal("r.example/kv:2", node.Image);
        Assert.Contains(node.Env, option => option is { Name: "ORLEANSKV_LOG__FORMAT", Value: "json" });
        Assert.Contains(node.Env, option => option.Name == "ORLEANSKV_TLS__FIRSTTOKEN_FILE");
        Assert.Contains(nodes.Template.Spec.Volumes, volume => volume.Secret?.SecretName == "mine");
        var disk = nodes.VolumeClaimTemplates.Single().Spec;
        Assert.Equal("fast", disk.StorageClassName);
        Assert.Equal(new ResourceQuantity("5Gi"), disk.Resources.Requests["storage"]);
        Assert.Contains("orleanskv-clients.prod.svc", all.OfType<V1ConfigMap>().Single().Data["cluster.json"]);
    }

    [HelmFact]
    public async Task Without_values_it_has_everything_that_the_manifests_have()
    {
        var all = await RenderAsync();
        Assert.Equal(2, all.OfType<V1Service>().Count());
        Assert.Single(all.OfType<V1PodDisruptionBudget>());
        var nodes = all.OfType<V1StatefulSet>().Single().Spec;
        Assert.Equal(("Parallel", "OnDelete"), (nodes.PodManagementPolicy, nodes.UpdateStrategy.Type));
        var volumes = nodes.Template.Spec.Volumes;
        Assert.Contains(volumes, v => v.ConfigMap?.Name == all.OfType<V1ConfigMap>().Single().Name());
    }

    [HelmFact]
    public async Task Replicas_changes_the_pods_and_the_cluster_file_and_makes_no_pod_outdated()
    {
        var (three, five) = (await RenderAsync(), await RenderAsync("--set", "replicas=5"));
        V1StatefulSetSpec Nodes(List<object> all) => all.OfType<V1StatefulSet>().Single().Spec;
        Assert.Equal((3, 5), (Nodes(three).Replicas, Nodes(five).Replicas));
        Assert.Equal(KubernetesYaml.Serialize(Nodes(three).Template), KubernetesYaml.Serialize(Nodes(five).Template));
        using var folder = new TempFolder();
        await File.WriteAllTextAsync(folder["file"], five.OfType<V1ConfigMap>().Single().Data["cluster.json"]);
        var file = ClusterSettings.Read(folder["file"]);
        Assert.Equal(("orleanskv-4.orleanskv:3100", "prod"), (file.Nodes[NodeId.Parse("E")].Peer, file.Tls?.Cluster));
        var refused = await ProgramRun.EndAsync(new("helm", ["template", "kv", Chart, "--set", "replicas=8"]));
        Assert.Contains("replicas is 8: use 1 to 7", refused.Error);
    }

    [HelmFact]
    public async Task Restore_mounts_the_volume_of_a_backup_and_names_the_file_to_the_nodes()
    {
        string[] file = ["--set", "restore.file=daily/kv.backup"];
        var all = await RenderAsync([.. file, "--set", "restore.volume.persistentVolumeClaim.claimName=backups"]);
        var pod = all.OfType<V1StatefulSet>().Single().Spec.Template.Spec;
        var volume = pod.Volumes.Single(v => v.PersistentVolumeClaim?.ClaimName == "backups");
        var mount = pod.Containers.Single().VolumeMounts.Single(m => m.Name == volume.Name);
        var option = pod.Containers.Single().Env.Single(e => e.Name == "ORLEANSKV_RESTORE");
        Assert.Equal(($"{mount.MountPath}/daily/kv.backup", true), (option.Value, mount.ReadOnlyProperty));
        var refused = await ProgramRun.EndAsync(new("helm", ["template", "kv", Chart, .. file]));
        Assert.Contains("restore needs both values", refused.Error);
        var next = await RenderAsync("--is-upgrade", "--set", "restore.volume.persistentVolumeClaim.claimName=backups");
        Assert.DoesNotContain(PodIn(next).Volumes, v => v.Name == volume.Name);
    }

    [HelmFact]
    public async Task Backups_go_to_a_writable_volume_that_a_restore_may_share()
    {
        const string Claim = "volume.persistentVolumeClaim.claimName=saved";
        foreach (var more in new[] { "", $",restore.file=f,restore.{Claim}" })
        {
            var all = await RenderAsync("--set", $"backup.keep=3,backup.{Claim}{more}");
            var node = PodIn(all).Containers.Single();
            var volume = PodIn(all).Volumes.Single(v => v.PersistentVolumeClaim?.ClaimName == "saved");
            var mount = node.VolumeMounts.Single(m => m.Name == volume.Name && m.ReadOnlyProperty != true);
            Assert.Equal(mount.MountPath, node.Env.Single(e => e.Name == "ORLEANSKV_BACKUP__FOLDER").Value);
            Assert.Contains("3 backups", Check(all));
        }
    }

    [HelmFact]
    public async Task Numbers_and_lists_in_a_values_file_reach_the_node()
    {
        using var folder = new TempFolder();
        await File.WriteAllTextAsync(folder["values"], """
            options:
              ORLEANSKV_LIMITS__MAXREQUESTBYTES: 268435456
              ORLEANSKV_HOSTS: [a.example, b.example]
              ORLEANSKV_LOG__FORMAT:
            """);
        var variables = PodIn(await RenderAsync("--values", folder["values"])).Containers.Single().Env;
        Assert.Equal(["a.example,b.example", "268435456"], variables.TakeLast(2).Select(e => e.Value));
    }

    [HelmFact]
    public async Task Clients_in_other_namespaces_get_names_that_resolve_there()
    {
        var all = await RenderAsync("--namespace", "prod", "--set", "redis=true");
        Assert.Contains("redis orleanskv-0.orleanskv.prod.svc:6379", Check(all));
        var clients = all.OfType<V1Service>().Single(service => service.Name() == "orleanskv-clients");
        Assert.Contains(clients.Spec.Ports, port => port.Port == 6379);
        Assert.Equal("ClientIP", clients.Spec.SessionAffinity);
        string[] names = ["orleanskv-clients.prod", "orleanskv-clients.prod.svc.cluster.local", "*.orleanskv.prod.svc"];
        var file = all.OfType<V1ConfigMap>().Single().Data["cluster.json"];
        Assert.All(names, name => Assert.Contains($"\"{name}\"", file));
    }

    private static async Task<List<object>> RenderAsync(params string[] options)
    {
        var run = await ProgramRun.EndAsync(new("helm", ["template", "kv", Chart, .. options]));
        Assert.True(run.Code == 0, run.Error);
        var all = KubernetesYaml.LoadAllFromString(run.Output, strict: true);
        Check(all);
        return all;
    }

    private static V1PodSpec PodIn(List<object> all) => all.OfType<V1StatefulSet>().Single().Spec.Template.Spec;

    /// <summary>Runs --check with the cluster file and the variables of a pod, without its other files.</summary>
    /// <returns>The options that a node would use.</returns>
    private static string Check(List<object> all)
    {
        using var folder = new TempFolder();
        File.WriteAllText(folder["file"], all.OfType<V1ConfigMap>().Single().Data["cluster.json"]);
        var variables = PodIn(all).Containers.Single().Env.Where(e => e.Value is not (null or ['/', ..]))
            .ToDictionary(e => e.Name, e => e.Value.Replace("$(POD)", "orleanskv-0", StringComparison.Ordinal));
        using var said = new StringWriter();
        var code = new ConfigurationCheck(new("other", [], variables), said, said).Run(["--config", folder["file"]]);
        Assert.True(code == 0, $"{said}");
        return $"{said}";
    }
}

public sealed class HelmFactAttribute : TierFactAttribute
{
    public HelmFactAttribute() : base(2) => Skip = (Environment.GetEnvironmentVariable("PATH") ?? "").Split(':')
        .Any(folder => File.Exists(Path.Combine(folder, "helm"))) ? null : "helm is not installed.";
}
